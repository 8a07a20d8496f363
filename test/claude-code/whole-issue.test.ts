import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, inject, it } from 'vitest';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { git } from '../support/git/repository.ts';
import { GiteaRepository } from '../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../support/gitea/server.ts';
import { Mesh } from '../support/mesh.ts';
import type { Call } from '../support/messages-api/call.ts';
import { says, type Turn, turn } from '../support/messages-api/script.ts';
import { MessagesApi } from '../support/messages-api/server.ts';
import { waitFor } from '../support/wait.ts';
import { claudePath } from './support.ts';

const commits = (command: string) => claudeTools.bash(`${command} && git add -A && git commit -qm Work`);
const textOf = (call?: Call): string => JSON.stringify(call?.messages);
const pictureIn = (call: Call): string => /\[image: (\S+\.png)]/.exec(textOf(call))?.[1] ?? 'none';
const costly = { usage: { input: 10, output: 110_000, cacheWrite: 0, cacheRead: 0 } };

/** The CLI moves its cache marks to the last message, and writes a single text with or without a block. */
const blocksOf = ({ messages }: Call): readonly object[] =>
  messages.flatMap(({ role, content }) =>
    (typeof content === 'string' ? [{ type: 'text', text: content }] : content).map((block) => ({
      ...block,
      role,
      cache_control: null,
    })),
  );

describe.skipIf(lacksGitea)(onGitea('one issue with the real Claude Code'), () => {
  const gitea = useGitea();

  it('keeps every word, file and message through a plan, a question, a spent budget and a review', async () => {
    const steps: ((call: Call) => Turn)[] = [
      () => turn([says('I will round the sum.')]),
      () => turn([commits('echo begun > first.txt')]),
      () => turn([says('QUESTION: Which error do you get?')]),
      (call) => turn([commits(`cp ${pictureIn(call)} shot.png`)]),
      () => turn([claudeTools.bash('true')], costly),
      (call) => turn([commits(`cp ${pictureIn(call)} again.png`)]),
      () => turn([says('Rounded.')]),
      () => turn([commits('echo checked > reviewed.txt')]),
      () => turn([says('Negative sums are handled.')]),
    ];
    await using api = await new MessagesApi(
      (call) => (call.tools.length > 0 && steps.shift()?.(call)) || turn([says('ok')]),
    ).start();
    const env = {
      HOME: inject('emptyHome'),
      CLAUDE_CODE_PATH: claudePath,
      ANTHROPIC_BASE_URL: api.url,
      ANTHROPIC_API_KEY: 'sk-ant-made-up-0123456789',
    };
    const repository = await GiteaRepository.create(gitea);
    const critic = await gitea.addUser('critic');
    await repository.grant(critic, 'write');
    await using mesh = await Mesh.start(
      [{ name: 'alpha', args: ['--executor', 'claude-code', '--sandbox', 'require'] }],
      { ...gitea.envOf(), ...env },
    );
    const alpha = mesh.peer('alpha');
    await alpha.json(['watch', '--repo', repository.url, '--budget-usd', '1', '--review-bot', 'critic']);
    const issue = await repository.openIssue('Round the sum', 'Round it somehow.');
    const until = <T>(what: string, condition: () => Promise<T | false | undefined>) =>
      waitFor(
        what,
        () => delay(1_000).then(condition),
        () => alpha.log.slice(-3_000),
      );
    // The forge's times have whole seconds, so a reply waits for the next one.
    const untilSaid = (words: string) =>
      until(words, async () => (await repository.comments(issue)).some(({ body }) => body.includes(words))).then(() =>
        delay(1_000),
      );

    await repository.label(issue, 'peer:plan');
    await untilSaid('I will round the sum');
    await repository.edit(issue, { body: 'Round to five centimes.' });
    await repository.comment(issue, '/peer approve');
    await untilSaid('Which error');
    const upload = await repository.attach(
      await repository.openIssue('Uploads'),
      'shot.png',
      Buffer.from('\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x01\0\0\0\x01SHOT', 'latin1'),
    );
    const trace = Array.from(
      { length: 400 },
      (_, line) => `at handleRequest (/srv/shop/src/server.js:${line}:17) [frame]`,
    );
    await repository.comment(
      issue,
      `/peer This one:\n\n\`\`\`\n${trace.join('\n')}\n\`\`\`\n\n![shot](/attachments/${upload})`,
    );
    await untilSaid('/peer retry');
    await repository.comment(issue, '/peer retry');
    const { number, head } = await until('the pull request', async () => (await repository.pulls())[0]);
    const comments = [{ path: 'first.txt', new_position: 1, body: 'A negative sum gives a refund.' }];
    await repository.review(number, { event: 'COMMENT', body: 'One finding.', comments }, critic);
    await until('the reply to the bot', async () => (await repository.lineComments(number)).length === 2);

    expect(await repository.pulls()).toHaveLength(1);
    const files = git(repository.clone(), 'ls-tree', '--name-only', `origin/${head.ref}`).split('\n');
    expect(files).toEqual(['again.png', 'first.txt', 'greeting.txt', 'reviewed.txt', 'shot.png']);
    const calls = api.calls.filter(({ tools }) => tools.length > 0);
    const words = [
      'it somehow',
      'five centimes',
      'plan is approved',
      ...trace,
      'The last try failed',
      'gives a refund',
    ];
    expect(words.filter((word) => textOf(calls.at(-1)).split(word).length !== 2)).toEqual([]);
    const requests = calls.map(blocksOf);
    for (const [index, earlier] of requests.slice(0, -1).entries())
      expect(requests[index + 1]?.slice(0, earlier.length), `request ${index + 2}`).toEqual(earlier);
  });
});
