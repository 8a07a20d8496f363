import { chmodSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, test } from 'vitest';
import { claudeCode } from '../../../../src/agents/executors/claude-code/capabilities.ts';
import { readClaudeCodeSettings } from '../../../../src/agents/executors/claude-code/settings.ts';
import { findAgentExecutable } from '../../../../src/agents/executors/cli/executable.ts';
import { useFolder } from '../../support.ts';

const folder = useFolder();
const at = (...names: string[]): string => join(folder.path, ...names);

function program(names: readonly string[], text: string): string {
  const file = at(...names);
  mkdirSync(join(file, '..'), { recursive: true });
  writeFileSync(file, text);
  chmodSync(file, 0o755);
  return realpathSync(file);
}
const settings = (env: Record<string, string>) => readClaudeCodeSettings({ HOME: folder.path, ...env });

test('the program is found on the PATH, also behind a link, and needs to read its own folder', async () => {
  const file = program(['share', 'versions', '2.1'], 'a binary');
  mkdirSync(at('bin'));
  symlinkSync(file, at('bin', 'claude'));
  const found = await findAgentExecutable(claudeCode, settings({ PATH: [at('none'), at('bin')].join(delimiter) }));
  expect(found).toEqual({ file, readablePaths: [realpathSync(at('share', 'versions'))] });
});

test('CLAUDE_CODE_PATH wins over the PATH', async () => {
  const file = program(['own'], 'a binary');
  program(['bin', 'claude'], 'another');
  expect(
    await findAgentExecutable(claudeCode, settings({ PATH: at('bin'), CLAUDE_CODE_PATH: at('own') })),
  ).toMatchObject({
    file,
  });
});

test('a program that is a script also needs to read its package and Node', async () => {
  const file = program(['lib', 'claude-code', 'bin', 'cli.js'], '#!/usr/bin/env node\nrun();\n');
  writeFileSync(at('lib', 'claude-code', 'package.json'), '{}');
  const node = program(['node-24', 'bin', 'node'], 'a binary');
  mkdirSync(at('bin'));
  symlinkSync(node, at('bin', 'node'));
  const found = await findAgentExecutable(claudeCode, settings({ PATH: at('bin'), CLAUDE_CODE_PATH: file }));
  const own = [realpathSync(at('lib', 'claude-code', 'bin')), realpathSync(at('lib', 'claude-code'))];
  expect(found).toMatchObject({ readablePaths: [...own, at('bin', 'node'), node] });
});

/** Chooses the program by its own name, and says `which` one that is. */
const manager = (real: string, name: string): string =>
  `#!/bin/sh\n[ "$(basename "$0") $*" = "${name} which claude" ] && echo '${real}'\n`;

test.each<[string, (real: string) => void]>([
  [
    'mise',
    (real) => {
      program(['tools', 'mise'], manager(real, 'mise'));
      symlinkSync(at('tools', 'mise'), at('shims', 'claude'));
    },
  ],
  [
    'Volta',
    (real) => {
      program(['shims', 'volta'], manager(real, 'volta'));
      program(['shims', 'volta-shim'], 'a binary');
      symlinkSync('volta-shim', at('shims', 'claude'));
    },
  ],
  [
    'asdf',
    (real) => {
      program(['tools', 'asdf'], manager(real, 'asdf'));
      program(['shims', 'claude'], '#!/usr/bin/env bash\n# asdf-plugin: nodejs 24.1.0\nexec asdf exec "claude" "$@"\n');
    },
  ],
])('%s is asked for the program that it starts', async (_, install) => {
  const file = program(['installs', '24', 'bin', 'claude'], 'a binary');
  mkdirSync(at('shims'));
  mkdirSync(at('tools'));
  install(file);
  const found = await findAgentExecutable(
    claudeCode,
    settings({ PATH: [at('shims'), at('tools'), '/usr/bin'].join(delimiter) }),
  );
  expect(found).toMatchObject({ file });
});

test('a version manager that has no version of the program does not stand for it', async () => {
  program(['tools', 'mise'], '#!/bin/sh\nexit 1\n');
  mkdirSync(at('shims'));
  symlinkSync(at('tools', 'mise'), at('shims', 'claude'));
  expect(await findAgentExecutable(claudeCode, settings({ PATH: at('shims') }))).toHaveProperty('problem');
});

test.each([
  ['no `claude` on the PATH', {}],
  ['no program at CLAUDE_CODE_PATH=/nowhere/claude', { CLAUDE_CODE_PATH: '/nowhere/claude' }],
])('%s is reported with the fix', async (problem, env) => {
  expect(await findAgentExecutable(claudeCode, settings(env))).toMatchObject({
    problem,
    fixes: ['install Claude Code'],
  });
});

test('a folder or a file that is not executable is not taken for the program', async () => {
  mkdirSync(at('bin', 'claude'), { recursive: true });
  expect(await findAgentExecutable(claudeCode, settings({ PATH: at('bin') }))).toHaveProperty('problem');
  writeFileSync(at('plain'), '');
  expect(await findAgentExecutable(claudeCode, settings({ CLAUDE_CODE_PATH: at('plain') }))).toHaveProperty('problem');
});
