import { expect, test } from 'vitest';
import { resolveModelId } from '../../../../src/agents/executors/anthropic/settings.ts';

test.each([
  ['opus', 'claude-opus-5-6'],
  ['sonnet[1m]', 'claude-sonnet-5-6'],
  ['claude-opus-5-5[1m]', 'claude-opus-5-5'],
  ['fable', 'claude-fable-5-2'],
  ['best', 'claude-opus-5-6'],
  ['opusplan', 'claude-sonnet-5-6'],
  ['default', 'claude-sonnet-5-6'],
  ['inherit', 'claude-sonnet-5-6'],
  ['claude-haiku-4-5', 'claude-haiku-4-5'],
])('the model %s of a specialist has a name that the API knows', (model, id) => {
  expect(resolveModelId(model)).toBe(id);
});
