import { setTimeout as delay } from 'node:timers/promises';
import { GiteaRepository } from '../../../test/support/gitea/repository.ts';
import { Gitea, lacksGitea } from '../../../test/support/gitea/server.ts';
import { Mesh } from '../../../test/support/mesh.ts';
import { freePort } from '../../../test/support/network/free-port.ts';
import { waitFor } from '../../../test/support/wait.ts';
import { type Figure, figure, quantile } from '../figures.ts';

/** Its reply says when it began, in milliseconds since 1970. */
const agent = 'echo "Began at $(date +%s%3N)."; echo hello >> greeting.txt';
const secret = 'secret-of-the-bench';

/** The time from a `/peer` comment on an active pull request to the start of its agent, on the real Gitea. */
export async function commentToAgent(runs: number): Promise<readonly Figure[]> {
  if (lacksGitea) {
    console.error('left out: there is no gitea in PATH or TOOLCHAINS');
    return [];
  }
  await using gitea = new Gitea();
  await gitea.start();
  const repository = await GiteaRepository.create(gitea);
  const address = `127.0.0.1:${await freePort()}`;
  const args = ['--executor', 'command', '--command', agent, '--webhook', address];
  await using mesh = await Mesh.start([{ name: 'alpha', args }], { ...gitea.envOf(), GITHUB_WEBHOOK_SECRET: secret });
  const peer = mesh.peer('alpha');
  const until = <T>(what: string, find: () => Promise<T | undefined>): Promise<T> =>
    waitFor(
      what,
      () => delay(500).then(find),
      () => peer.log.slice(-3_000),
    );
  await peer.json(['watch', '--repo', repository.url]);
  await repository.label(await repository.openIssue('Greet'), 'peer');
  const { number } = await until('the pull request', async () => (await repository.pulls())[0]);

  const measure = async (name: string): Promise<readonly Figure[]> => {
    const times: number[] = [];
    const writtenTimes: number[] = [];
    for (let run = 0; run < runs; run += 1) {
      // The comments must not keep step with the polls.
      await delay((5_000 * (run + 1)) / runs);
      const writtenAt = Date.now();
      writtenTimes.push(writtenAt);
      const id = await repository.comment(number, '/peer Greet once more.');
      const reply = await until('the reply', async () =>
        (await repository.comments(number)).find(({ body }) => body.includes(`#issuecomment-${id})`)),
      );
      times.push(Number(/Began at (\d+)/.exec(reply.body)?.[1]) - writtenAt);
    }
    const taskTimes = (await peer.status()).tasks.map(({ createdAt }) => Date.parse(createdAt));
    const untilTask = writtenTimes.map((at) => Math.min(...taskTimes.filter((time) => time >= at)) - at);
    return [
      figure(`comment → task, ${name}, p50`, quantile(untilTask, 0.5), 'ms'),
      figure(`comment → agent, ${name}, p50`, quantile(times, 0.5), 'ms'),
      figure(`comment → agent, ${name}, worst of ${runs}`, quantile(times, 1), 'ms'),
    ];
  };

  const polled = await measure('polling');
  const config = { url: `http://${address}/webhook/github`, secret, content_type: 'json' };
  const events = ['issues', 'issue_comment', 'pull_request', 'pull_request_review', 'push', 'status'];
  await gitea.ann.post(`${repository.path}/hooks`, { type: 'gitea', active: true, config, events });
  return [...polled, ...(await measure('webhook'))];
}
