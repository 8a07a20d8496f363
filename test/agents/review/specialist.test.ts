import { expect, test } from 'vitest';
import type { Executor } from '../../../src/agents/executors/executor.ts';
import { createReviewerSpecialist } from '../../../src/agents/review/specialist.ts';

const agent = (name: string, selfHostedModel: Executor['selfHostedModel'] = null): Executor => ({
  name,
  selfHostedModel,
  sessionFormat: null,
  checkUsability: async () => ({ isUsable: true }),
  run: async () => ({ type: 'interrupted' }),
});

test.each([
  ['opus', agent('claude-code'), 'opus'],
  ['gpt-6.2-sol', agent('codex'), 'gpt-6.2-sol'],
  ['opus', agent('codex'), null],
  ['team-large', agent('claude-code'), null],
  ['team-large', agent('acp'), null],
  ['opus', agent('anthropic', { name: 'qwen3', url: 'http://nas:11434' }), null],
])('with the setting %s, the reviewer %j asks for %s, at the effort of its PC', (model, executor, expected) => {
  expect(createReviewerSpecialist(executor, { model, effort: 'high' })).toMatchObject({
    model: expected,
    effort: 'high',
  });
});
