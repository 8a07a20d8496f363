import { describe, expect, inject, test } from 'vitest';
import { useBench } from '../contracts/executor.ts';
import type { Call } from '../support/messages-api/call.ts';
import { type Script, says, turn, uses } from '../support/messages-api/script.ts';
import { MessagesApi } from '../support/messages-api/server.ts';
import { realExecutor } from './support.ts';

const bench = useBench();
const subscription = { CLAUDE_CODE_OAUTH_TOKEN: 'sk-ant-oat01-of-ann' };
const key = { ANTHROPIC_API_KEY: 'a key' };

const delegate = (role: string) => uses('Task', { description: role, prompt: role, subagent_type: 'general-purpose' });
const roleOf = ({ messages }: Call) => /WORKER|FOREMAN/.exec(JSON.stringify(messages[0]))?.[0];

/** The main agent starts these subagents at once. A foreman starts a worker, and a worker makes `callCount` calls. */
const team =
  (roles: readonly string[], callCount: number): Script =>
  (call) => {
    const done = turn([says('Done.')]);
    if (call.tools.length === 0) return done;
    if (roleOf(call) === 'WORKER')
      return call.turnsSoFar + 1 < callCount ? turn([uses('Glob', { pattern: `*.${call.turnsSoFar}` })]) : done;
    return call.turnsSoFar > 0 ? done : turn((roleOf(call) === 'FOREMAN' ? ['WORKER'] : roles).map(delegate));
  };

describe.each(Object.entries(inject('claudePaths')))('the subagents of Claude Code %s', (_, path) => {
  async function run(script: Script, login: Readonly<Record<string, string>>, turns: number) {
    await using api = await new MessagesApi(script).start();
    const outcome = await bench.run(realExecutor(api.url, login, path), { limits: { turns } });
    return { outcome, callCount: api.calls.filter((call) => roleOf(call) === 'WORKER').length };
  }
  const stopped = (reason: string) => ({ type: 'failed', reason, isFinal: true });

  test('finish if eight of them make 40 calls each', async () => {
    const result = await run(team(Array(8).fill('WORKER'), 40), subscription, 300);
    expect(result).toMatchObject({ outcome: { type: 'finished' }, callCount: 320 });
  });

  // The limit is lower than the default of 300, because the scripted API takes minutes for so long a conversation.
  test('are stopped if one of them loops', async () => {
    const { outcome, callCount } = await run(team(['WORKER'], Infinity), subscription, 30);
    expect(outcome).toEqual(stopped('a subagent was not done after 30 model calls'));
    expect(callCount).toBeGreaterThanOrEqual(30);
  });

  test('are stopped if a subagent of a subagent loops, also with a key', async () => {
    const { outcome } = await run(team(['FOREMAN'], Infinity), key, 10);
    expect(outcome).toEqual(stopped('a subagent was not done after 10 model calls'));
  });

  test('are stopped if they make too many calls together', async () => {
    const { outcome } = await run(team(Array(8).fill('WORKER'), 9), subscription, 10);
    expect(outcome).toEqual(stopped('the subagents were not done after 50 model calls in total'));
  });
});
