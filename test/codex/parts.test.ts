import { setTimeout as delay } from 'node:timers/promises';
import { expect, inject, test } from 'vitest';
import type { ToolSpelling } from '../contracts/model-executor.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { GiteaRepository } from '../support/gitea/repository.ts';
import { Gitea, lacksGitea } from '../support/gitea/server.ts';
import { Mesh } from '../support/mesh.ts';
import { textOf } from '../support/messages-api/call.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { conversation, type Script, says, turn } from '../support/messages-api/script.ts';
import { responsesApi } from '../support/responses-api/server.ts';
import { waitFor } from '../support/wait.ts';
import { application, parts, plan } from './notes-application.ts';
import { versions } from './support.ts';

/** Plays a model that does what its prompt says: it proposes the plan, builds one part, or checks the whole. */
const modelWith =
  (tools: ToolSpelling): Script =>
  (call) => {
    const prompt = call.messages.map(({ content }) => textOf(content)).join('\n');
    const part = parts[Number(/This is part (\d) of the approved plan/.exec(prompt)?.[1]) - 1];
    const [command, answer] = prompt.includes('built this issue in parts')
      ? ['npm test', 'NOTHING TO DO: The API, the page and the tests are there, and `npm test` passes.']
      : part === undefined
        ? ['cat app.js', `PLAN:\n${plan}`]
        : [commandFor(part), 'Done.'];
    return conversation([turn([tools.bash(command)]), turn([says(answer)])])(call);
  };

function commandFor({ title, summary, files }: (typeof parts)[number]): string {
  const all = { ...files, '$PEER_OUTPUT_DIR/pull-request.md': `# ${title}\n\n${summary}\n` };
  const writes = Object.entries(all).map(
    ([path, text]) => `mkdir -p "$(dirname "${path}")"; echo ${btoa(text)} | base64 -d > "${path}"`,
  );
  return [...writes, `git add -A; git commit -qm '${title}'`].join('\n');
}

test.skipIf(lacksGitea)('Claude Code and Codex build a feature in three parts, on the real Gitea', async () => {
  await using claude = await messagesApi.start(modelWith(claudeTools));
  await using openAi = await responsesApi.start(modelWith(codexTools));
  await using gitea = new Gitea();
  await gitea.start();
  const repository = await GiteaRepository.create(gitea, application);
  const withClaude = {
    HOME: inject('emptyHome'),
    CLAUDE_CODE_PATH: Object.values(inject('claudePaths'))[0] ?? '',
    ANTHROPIC_BASE_URL: claude.url,
    ANTHROPIC_API_KEY: 'sk-ant-of-ann',
  };
  const withCodex = {
    HOME: inject('codexHome'),
    CODEX_PATH: inject('codexPaths')[versions[0] ?? ''] ?? '',
    OPENAI_BASE_URL: openAi.url,
    CODEX_API_KEY: 'sk-of-ann',
  };
  const starts = [
    { name: 'desktop', args: ['--executor', 'claude-code', '--specialties', 'backend'], env: withClaude },
    { name: 'laptop', args: ['--executor', 'codex', '--specialties', 'frontend'], env: withCodex },
    { name: 'attic', args: ['--executor', 'claude-code', '--specialties', 'testing'], env: withClaude },
  ];
  await using mesh = await Mesh.start(starts, gitea.envOf());
  const peer = mesh.peer('desktop');
  const until = <T>(what: string, find: () => Promise<T | undefined | false>): Promise<T> =>
    waitFor(
      what,
      () => delay(500).then(find),
      () => peer.status(),
    );
  await peer.json(['watch', '--repo', repository.url, '--budget-usd', '2']);

  const issue = await repository.openIssue(
    'Let people pin notes',
    'With an API, a page and tests: three pull requests.',
  );
  await repository.label(issue, 'peer');
  await until('the plan', async () =>
    (await repository.comments(issue)).some(({ body }) => body.includes('`/peer approve`')),
  );
  // A forge tells the time in seconds, and an approval must be later than its plan.
  await delay(2_000);
  await repository.comment(issue, '/peer approve');

  for (const { title } of parts) {
    const { number } = await until(title, async () => (await repository.pulls()).find((one) => one.title === title));
    await repository.comment(number, '/peer merge');
    await until(`the merge of #${number}`, async () => (await repository.pull(number)).merged);
  }
  await until('the issue is closed', async () => (await repository.timeline(issue)).includes('close'));

  expect(await repository.pulls()).toHaveLength(parts.length);
  const { tasks } = await peer.status();
  const workers = parts.map(({ title }) => mesh.peer(tasks.find((one) => one.title === title)?.worker ?? '').name);
  expect(workers).toEqual(['desktop', 'laptop', 'attic']);
  expect((await repository.comments(issue)).at(-1)?.body).toContain('The API, the page and the tests are there');
  expect([...claude.objections, ...openAi.objections]).toEqual([]);
});
