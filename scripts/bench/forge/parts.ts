import { setTimeout as delay } from 'node:timers/promises';
import { GiteaRepository } from '../../../test/support/gitea/repository.ts';
import { Gitea, lacksGitea } from '../../../test/support/gitea/server.ts';
import { Mesh } from '../../../test/support/mesh.ts';
import { waitFor } from '../../../test/support/wait.ts';
import { type Figure, figure } from '../figures.ts';

const specialties = ['backend', 'frontend', 'testing', 'devops'];

const sections = specialties.map((name, index) => `## Part ${index + 1}: Add ${name}\nSpecialty: ${name}\nDo it.`);

/** Plans what the issue's title says. Work takes `seconds`, and adds a file of its own. */
const agentOf = (seconds: number): string => `cat > /dev/null
if ! grep -q '"plan": "wanted"' "$PEER_TASK_FILE"; then sleep ${seconds}; echo done > "$(date +%s%N).txt"; echo Done.
elif grep -q '"title": "In parts"' "$PEER_TASK_FILE"; then echo '${sections.join('\n')}'
else echo 'Add one file.'; fi`;

/** The time from an approval to the pull requests, on the real Gitea: of one plain plan, and of four parts on four PCs. */
export async function partsAtOnce(seconds: number): Promise<readonly Figure[]> {
  if (lacksGitea) {
    console.error('left out: there is no gitea in PATH or TOOLCHAINS');
    return [];
  }
  await using gitea = new Gitea();
  await gitea.start();
  const repository = await GiteaRepository.create(gitea);
  const agent = ['--executor', 'command', '--command', agentOf(seconds)];
  const starts = specialties.map((name) => ({ name, args: [...agent, '--specialties', name] }));
  await using mesh = await Mesh.start(starts, gitea.envOf());
  const peer = mesh.peer('backend');
  const until = (what: string, isTrue: () => Promise<boolean>): Promise<unknown> =>
    waitFor(
      what,
      () => delay(250).then(isTrue),
      () => mesh.peers.map(({ log }) => log.slice(-2_000)),
    );
  await peer.json(['watch', '--repo', repository.url]);

  const measure = async (title: string, pullCount: number): Promise<number> => {
    const issue = await repository.openIssue(title);
    await repository.label(issue, 'peer:plan');
    const hasPlan = async () => (await repository.comments(issue)).some(({ body }) => body.includes('`/peer approve`'));
    await until('the plan', hasPlan);
    // A forge tells the time in seconds, and an approval must be later than its plan.
    await delay(2_000);
    const before = (await repository.pulls()).length;
    const approvedAt = performance.now();
    await repository.comment(issue, '/peer approve');
    await until('the pull requests', async () => (await repository.pulls()).length >= before + pullCount);
    return (performance.now() - approvedAt) / 1_000;
  };

  const [one, four] = [await measure('In one piece', 1), await measure('In parts', specialties.length)];
  const parts = (await peer.status()).tasks.filter(({ part }) => part !== undefined);
  const atHome = parts.filter(({ worker, requires }) => requires.includes(mesh.peer(worker ?? '').name));
  return [
    figure(`approval → one pull request, ${seconds} s of work`, one, 's'),
    figure('approval → those of four such parts', four, 's'),
    figure('four parts, compared with one', four / one, '×', 1.5),
    figure('parts on the PC with their specialty', atHome.length, 'of 4', 4),
  ];
}
