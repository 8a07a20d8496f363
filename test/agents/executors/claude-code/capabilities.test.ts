import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ClaudeCapabilityProbe, claudeCode } from '../../../../src/agents/executors/claude-code/capabilities.ts';
import { takeUntestedVersionWarnings } from '../../../../src/agents/executors/cli/version.ts';
import type { StandInPlan } from '../../../support/agents/stand-in-claude.ts';
import { useFolder } from '../../support.ts';
import { standIn } from './support.ts';

const folder = useFolder();
const ask = () =>
  new ClaudeCapabilityProbe({ home: folder.path, env: { PATH: process.env.PATH ?? '', HOME: folder.path } });
const program = (plan: Partial<StandInPlan> = {}) => ({
  file: standIn(join(folder.path, 'cli'), plan),
  readablePaths: [],
});
const script = (text: string) => {
  const file = join(folder.path, 'claude');
  writeFileSync(file, `#!/bin/sh\n${text}\n`);
  chmodSync(file, 0o755);
  return { file, readablePaths: [] };
};

describe('the abilities of a CLI', () => {
  test('are its version, the options in its help, and some that its help leaves out', async () => {
    const abilities = await ask().get(program({ lacks: ['--permission-prompts'] }));
    if ('problem' in abilities) throw new Error(abilities.problem);
    expect(abilities.version).toBe('2.1.356');
    const options = ['--permission-prompts', '--system-prompt-snapshot', '--max-turns'];
    expect(options.map(abilities.supports)).toEqual([false, true, true]);
  });

  test('are asked for once, and again after an update', async () => {
    const asked = ask();
    const log = join(folder.path, 'asked');
    const say = (version: string) =>
      script(`echo "$1" >> '${log}'; [ "$1" = --version ] && echo '${version} (Claude Code)'; exit 0`);
    const first = say('2.1.355');
    const before = await asked.get(first);
    expect(await asked.get(first)).toBe(before);
    expect(await asked.get(say('2.1.356'))).toMatchObject({ version: '2.1.356' });
  });
});

test('a version that is too old is reported in one sentence, with the fix', async () => {
  for (const version of ['1.0.128', '2.0.999', '2.1.99']) {
    expect(await ask().get(program({ version }))).toEqual({
      problem: `Claude Code ${version} is older than ${claudeCode.minVersion}`,
      fixes: ['update Claude Code'],
      fixCommand: 'claude update',
    });
  }
  expect(await ask().get(program({ version: claudeCode.minVersion }))).toMatchObject({
    version: claudeCode.minVersion,
  });
});

test('a program that does not run is reported with its error and the fix', async () => {
  const broken = script('echo "native binary missing" >&2; exit 1');
  const problem = expect.stringContaining('native binary missing');
  expect(await ask().get(broken)).toEqual({
    problem,
    fixes: ['reinstall Claude Code'],
    // With npm 12, the program does not start unless its install script was allowed.
    fixCommand: 'npm install -g --allow-scripts=@anthropic-ai/claude-code @anthropic-ai/claude-code',
  });
});

test('only a new minor version is worth a warning, because patches come out daily', () => {
  expect(
    ['2.1.220', '2.1.9999', '1.9.0'].map((one) => takeUntestedVersionWarnings(claudeCode, one, new Set())[0] ?? null),
  ).toEqual([null, null, null]);
  for (const version of ['2.2.0', '3.0.1-beta'])
    expect(takeUntestedVersionWarnings(claudeCode, version, new Set())[0] ?? null).toContain(version);
});
