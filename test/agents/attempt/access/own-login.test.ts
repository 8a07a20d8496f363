// @module-tag slow

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ClaudeCodeExecutor } from '../../../../src/agents/executors/claude-code/executor.ts';
import { readClaudeCodeSettings } from '../../../../src/agents/executors/claude-code/settings.ts';
import { CodexExecutor } from '../../../../src/agents/executors/codex/executor.ts';
import { readCodexSettings } from '../../../../src/agents/executors/codex/settings.ts';
import type { Executor } from '../../../../src/agents/executors/executor.ts';
import { waitFor } from '../../../support/wait.ts';
import { standIn as claudeStandIn } from '../../executors/claude-code/support.ts';
import { standIn as codexStandIn } from '../../executors/codex/support.ts';
import { usePc } from '../../pc.ts';

const pc = usePc();

interface Login {
  readonly file: string;
  /** The file's content with this token. */
  text(token: string): string;
  /** An agent that runs this command. */
  agent(home: string, does: string): Executor;
}

const logins: Readonly<Record<string, Login>> = {
  Codex: {
    file: '.codex/auth.json',
    text: (token) => JSON.stringify({ auth_mode: 'chatgpt', tokens: { access_token: token } }, null, 2),
    agent: (HOME, does) =>
      new CodexExecutor(readCodexSettings({ HOME, CODEX_PATH: codexStandIn(join(HOME, 'bin'), { does }) })),
  },
  'Claude Code': {
    file: '.claude/.credentials.json',
    text: (token) => JSON.stringify({ claudeAiOauth: { accessToken: token, scopes: ['user:inference'] } }),
    agent: (HOME, does) =>
      new ClaudeCodeExecutor(
        readClaudeCodeSettings({ HOME, CLAUDE_CODE_PATH: claudeStandIn(join(HOME, 'bin'), { does }) }),
      ),
  },
};

test.each(Object.entries(logins))('a copy of the login of %s is not published', async (name, { file, text, agent }) => {
  const home = join(pc.folder, 'person');
  const login = join(home, file);
  mkdirSync(join(login, '..'), { recursive: true });
  const [first, renewed] = ['one', 'two'].map((one) => `${name.length}${one}`.repeat(20)) as [string, string];
  writeFileSync(login, text(first));
  writeFileSync(join(home, 'renewed'), text(renewed));
  const does = [`cat '${login}' > first.txt`, `cp '${home}/renewed' '${login}'`, `cat '${login}' > second.txt`];
  const { reports, log } = pc.start(agent(home, does.join('; ')), undefined, { verify: { commands: {}, maxFixes: 0 } });
  const ended = await waitFor('the end of the agent', () => reports.of('failed')[0] ?? reports.of('ready')[0]);
  const where = /secrets in its work: access_?token in `first\.txt`, access_?token in `second\.txt`/i;
  expect(ended).toMatchObject({ type: 'failed', reason: expect.stringMatching(where) });
  const told = (await log()) + JSON.stringify(reports.all);
  for (const token of [first, renewed]) expect(told).not.toContain(token);
});
