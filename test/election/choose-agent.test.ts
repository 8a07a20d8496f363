import { expect, test } from 'vitest';
import { type AgentNeed, type AgentStatus, chooseAgent } from '../../src/election/placement/choose-agent.ts';
import { type Cause, usageLimitCause } from '../../src/protocol/causes.ts';
import { familyOf } from '../../src/protocol/values/attempt/model-family.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';

const script: AgentStatus = { name: 'script', isPrepaid: true, limits: [], limitedFamilies: [] };
const claude: AgentStatus = { ...script, name: 'claude', vendor: 'anthropic', defaultModel: 'sonnet' };
const key: AgentStatus = { ...claude, name: 'key', isPrepaid: false };
const codex: AgentStatus = { ...script, name: 'codex', vendor: 'openai' };
const rejected: Cause = { code: 'login-rejected', login: 'plan', said: '' };

const limited = (
  agent: AgentStatus,
  family: string | null,
  why = usageLimitCause('', family),
  until = 200,
): AgentStatus => ({
  ...agent,
  limits: [{ family, why, until: wallMs(until) }],
});
const opus = { model: 'opus' };
const sessionOfCodex = (isRequired: boolean) => ({ session: { agent: 'codex', isRequired } });

test.each<[string, Partial<AgentNeed>, readonly AgentStatus[], string]>([
  ['the first agent', {}, [codex, claude], 'codex'],
  ['the fallback during a limit', {}, [limited(claude, null), key], 'key'],
  ['an agent whose limit has ended', {}, [limited(claude, null, undefined, 100), key], 'claude'],
  ['the default model beside a limit on Opus', {}, [limited(claude, 'opus')], 'claude'],
  ['no agent whose default model is limited', {}, [limited(claude, 'sonnet')], 'model-limit'],
  ['Opus beside a limit on the default model', opus, [limited(claude, 'sonnet')], 'claude'],
  [
    'no agent whose limit the task has met',
    {},
    [{ ...limited(claude, 'opus'), limitedFamilies: ['opus'] }],
    'model-limit',
  ],
  ['a later subscription that has the model', opus, [codex, claude], 'claude'],
  ['no paid fallback for the sake of a model', { ...opus, acceptsSubstitute: true }, [codex, key], 'codex'],
  ['a paid fallback while the first agent is limited', opus, [limited(claude, 'opus'), key], 'key'],
  [
    'to wait for a limited model',
    { ...opus, acceptsSubstitute: true },
    [limited(claude, 'opus'), codex],
    'model-limit',
  ],
  [
    'not to wait for a rejected login',
    { ...opus, acceptsSubstitute: true },
    [limited(claude, null, rejected), codex],
    'codex',
  ],
  ['to name the rejected login of the only agent', opus, [limited(claude, null, rejected)], 'login-rejected'],
  ['no agent that lacks the model', opus, [codex], 'no-model'],
  ['no self-hosted model for Opus', opus, [{ ...script, vendor: 'other' }], 'no-model'],
  ['any agent for an unknown name', { model: 'qwen3' }, [codex], 'codex'],
  ['a command for any model', opus, [script], 'script'],
  ['the agent of the session', sessionOfCodex(false), [claude, codex], 'codex'],
  ['the model before the session', { ...opus, ...sessionOfCodex(false) }, [codex, claude], 'claude'],
  ['a handed-over session before the model', { ...opus, ...sessionOfCodex(true) }, [claude, codex], 'codex'],
  ['no other agent for a handed-over session', sessionOfCodex(true), [claude], 'no-executor'],
])('chooses %s', (_, need, agents, expected) => {
  const { agent, obstacle } = chooseAgent(
    { session: null, model: null, acceptsSubstitute: false, ...need },
    agents,
    wallMs(100),
  );
  expect(obstacle?.why.code ?? agent).toBe(expected);
});

test.each([
  ['Opus[1m]', 'anthropic opus'],
  ['us.anthropic.claude-sonnet-5-6-v1:0', 'anthropic sonnet'],
  ['claude-3-5-haiku-latest', 'anthropic haiku'],
  ['opusplan', 'anthropic null'],
  ['gpt-6.2-sol', 'openai gpt-sol'],
  ['GPT-5.3-Codex-Spark', 'openai gpt-codex-spark'],
  ['gpt-oss:20b', null],
  ['Qwen3-Claude-Opus-Distill', null],
  ['team-opus', null],
])('the family of %s is %s', (model, expected) => {
  const family = familyOf(model);
  expect(family && `${family.vendor} ${family.name}`).toBe(expected);
});
