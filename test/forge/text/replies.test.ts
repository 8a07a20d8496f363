import { expect, test } from 'vitest';
import { readLastMessage } from '../../../src/agents/prompt/last-message.ts';
import { buildReplies } from '../../../src/forge/text/replies.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { Limits } from '../../../src/protocol/values/limits.ts';

const repliesTo = (threads: number[], message: string) =>
  buildReplies({ threads, url: 'u' }, readLastMessage(message), 'e', { commit: 'a' as CommitId, files: [] }).map(
    ({ body, marker }) => body.replace(marker, '').trim(),
  );

test('of two replies to a comment, the last one counts', () => {
  expect(repliesTo([1, 2], 'REPLY 1\nRenamed.\nREPLY 2\nNo.\nREPLY 1\nRenamed, and tested.')).toEqual([
    'Renamed, and tested.',
    'No.',
  ]);
});

test('a reply of the size of a plan arrives whole', () => {
  const text = 'a'.repeat(Limits.plan);
  expect(repliesTo([1], text)).toEqual([text]);
});
