import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, inject, test } from 'vitest';
import { cloneIn, inClone } from '../e2e/person.ts';
import { Scene } from '../e2e/support.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { cleanEnv, cliPath } from '../support/cli.ts';
import { git } from '../support/git/repository.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { conversation, says, turn, uses } from '../support/messages-api/script.ts';
import { claudePath } from './support.ts';

test("a person's Claude Code loads the skill and hands its own conversation over, and the other commands run", async () => {
  await using api = await messagesApi.start(conversation([]));
  const env = { HOME: inject('emptyHome'), CLAUDE_CODE_PATH: claudePath, ANTHROPIC_BASE_URL: api.url };
  const starts = ['laptop', 'desktop'].map((name) => ({ name, env: { ...env, ANTHROPIC_API_KEY: `sk-ant-${name}` } }));
  await using scene = await Scene.start(starts, ['--executor', 'claude-code']);
  const laptop = scene.peer('laptop');
  const home = join(scene.mesh.folder, 'person');
  mkdirSync(join(home, '.claude', 'skills', 'issue-mesh'), { recursive: true });
  const clone = cloneIn(home, scene);
  const skill = (await inClone(laptop, clone)('skill')).stdout;
  writeFileSync(join(home, '.claude', 'skills', 'issue-mesh', 'SKILL.md'), skill);
  writeFileSync(join(home, 'peer'), `#!/bin/sh\nexec '${process.execPath}' '${cliPath}' "$@"\n`, { mode: 0o755 });
  const variables = cleanEnv({ ...laptop.env, HOME: home, CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1' });
  const run = (program: string, args: readonly string[]) => {
    const running = promisify(execFile)(program, args, {
      cwd: clone,
      env: { ...variables, PATH: `${home}:${variables.PATH}` },
    });
    running.child.stdin?.end();
    return running;
  };
  const [submit = '', ...others] = skill.match(/^peer .*/gm) ?? [];

  const own = conversation([
    turn([uses('Skill', { skill: 'issue-mesh' })]),
    turn([claudeTools.bash(`echo half > parser.txt; ${submit}`)]),
  ]);
  api.script = (call) => {
    const said = JSON.stringify(call.messages);
    if (!said.includes('hands it over to you')) return own(call);
    return turn([
      says(said.includes('The answer is: Use the new client.') ? 'It uses the new client.' : 'QUESTION: Which client?'),
    ]);
  };
  await run(claudePath, ['-p', 'Hand this over.', '--permission-mode', 'acceptEdits', '--allowedTools', 'Bash,Skill']);
  expect(JSON.stringify(api.calls.map(({ messages }) => messages))).toMatch(
    /Split a large job.*you can switch this PC off/,
  );

  const latest = async () => (await laptop.status()).tasks.at(-1)?.id ?? '';
  await laptop.taskWhere(await latest(), 'it asks', ({ status }) => status === 'needs-answer');
  git(clone, 'stash', '--include-untracked');
  for (const command of others) await run('sh', ['-c', command.replace('TASK', await latest())]);
  expect(git(clone, 'branch', '--list', 'task/*', 'peer/*')).not.toBe('');
  const done = await laptop.done(await latest());
  expect(scene.fileAt(done.result?.commit ?? '', 'parser.txt')).toBe('half\n');
});
