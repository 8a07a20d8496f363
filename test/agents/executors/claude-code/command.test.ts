import { expect, test } from 'vitest';
import { buildClaudeArgs, buildClaudeEnv } from '../../../../src/agents/executors/claude-code/command.ts';

const id = '11111111-2222-4333-8444-555555555555';
const choices = {
  supports: () => true,
  model: 'sonnet',
  tools: null,
  disallowedTools: [],
  systemPromptFile: null,
  maxTurns: 7,
  maxCostUsd: null,
  settings: {},
  extraOptions: [],
};
const argumentsWith = (changes: Partial<Parameters<typeof buildClaudeArgs>[1]> = {}, isResumed = false) =>
  buildClaudeArgs({ id, isResumed, text: '' }, { ...choices, ...changes });
/** The values between this flag and the next one. */
function valuesOf(args: readonly string[], flag: string): readonly string[] | null {
  const from = args.indexOf(flag);
  if (from < 0) return null;
  const to = args.findIndex((arg, i) => i > from && arg.startsWith('-'));
  return args.slice(from + 1, to < 0 ? undefined : to);
}

test('a new session is given an id, by which it is resumed later', () => {
  expect(valuesOf(argumentsWith(), '--session-id')).toEqual([id]);
  expect(valuesOf(argumentsWith(), '--resume')).toBeNull();
  expect(valuesOf(argumentsWith({}, true), '--resume')).toEqual([id]);
  expect(valuesOf(argumentsWith({}, true), '--session-id')).toBeNull();
});

test('a specialist gets only its own tools, and needs no approval for them', () => {
  const args = argumentsWith({ tools: ['Read', 'Bash(git log:*)', 'Bash(npm test)', 'mcp__docs__search'] });
  expect(valuesOf(args, '--tools')).toEqual(['Read,Bash']);
  expect(valuesOf(args, '--allowedTools')).toEqual(['Read', 'Bash(git log:*)', 'Bash(npm test)', 'mcp__docs__search']);
});

test('a specialist does not get the tools that are disallowed', () => {
  const args = argumentsWith({ disallowedTools: ['Bash', 'Edit(docs/**)', 'mcp__github'] });
  expect(valuesOf(args, '--disallowedTools')).toEqual(['Bash', 'Edit(docs/**)', 'mcp__github']);
  expect(valuesOf(args, '--allowedTools')).toEqual(expect.arrayContaining(['Edit', 'Read']));
  expect(valuesOf(args, '--allowedTools')).not.toContain('Bash');
  expect(valuesOf(args, '--tools')?.join().split(',')).not.toContain('Bash');
});

test('a specialist with an empty list of tools gets none', () => {
  const args = argumentsWith({ tools: [] });
  expect(valuesOf(args, '--tools')).toEqual(['']);
  expect(valuesOf(args, '--allowedTools')).toBeNull();
});

test('by default, all tools that need no person are allowed', () => {
  const args = argumentsWith();
  const rules = valuesOf(args, '--allowedTools');
  expect(rules).toEqual(expect.arrayContaining(['Bash', 'Edit', 'Read', 'Write']));
  expect(valuesOf(args, '--tools')).toEqual([rules?.join(',')]);
  for (const other of ['SendMessage', 'ScheduleWakeup', 'CronCreate', 'EnterWorktree'])
    expect(rules).not.toContain(other);
  expect(valuesOf(args, '--permission-mode')).toEqual(['acceptEdits']);
  expect(valuesOf(args, '--permission-prompts')).toEqual(['none']);
});

test('options that this version of the CLI lacks are left out, with their values', () => {
  const lacks = ['--permission-prompts', '--system-prompt-snapshot', '--include-partial-messages', '--max-turns'];
  const args = argumentsWith({ supports: (option) => !lacks.includes(option) });
  for (const option of lacks) expect(args).not.toContain(option);
  for (const value of ['none', 'off', '7']) expect(args).not.toContain(value);
  expect(valuesOf(args, '--permission-mode')).toEqual(['acceptEdits']);
});

test('a resumed session gets the system prompt as it is now', () => {
  expect(valuesOf(argumentsWith({}, true), '--system-prompt-snapshot')).toEqual(['off']);
});

test('the limits on turns and costs are passed on', () => {
  expect(valuesOf(argumentsWith(), '--max-turns')).toEqual(['7']);
  expect(valuesOf(argumentsWith(), '--max-budget-usd')).toBeNull();
  expect(valuesOf(argumentsWith({ maxCostUsd: 2.5 }), '--max-budget-usd')).toEqual(['2.5']);
});

const environmentWith = (idleMs: number) =>
  buildClaudeEnv({ tmp: '/tmp/of-it', access: { env: {} }, retries: 3, limits: { idleMs } });

test('a command times out before its silence would end the run', () => {
  expect(environmentWith(10_000)).toMatchObject({
    BASH_MAX_TIMEOUT_MS: '8000',
    BASH_DEFAULT_TIMEOUT_MS: '8000',
  });
  expect(environmentWith(3_600_000)).toMatchObject({
    BASH_MAX_TIMEOUT_MS: '600000',
    BASH_DEFAULT_TIMEOUT_MS: '120000',
  });
});
