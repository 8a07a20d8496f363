import { expect, it } from 'vitest';
import { validateRequest } from '../../../src/peer/control/errors.ts';
import { taskRequestSchema } from '../../../src/peer/control/schemas/peer.ts';
import { Limits } from '../../../src/protocol/values/limits.ts';

it.each([
  [{ prompt: 'a'.repeat(Limits.prompt + 1) }, `the prompt is longer than ${Limits.prompt / 1_024} KiB: shorten it`],
  [{ prompt: 'a', repo: 'a'.repeat(1_001) }, 'the repo is longer than 1000 characters: shorten it'],
])('a text that is too long gets the words of the terminal, case %#', (body, message) => {
  expect(() => validateRequest(body, taskRequestSchema)).toThrow(message);
});
