import { expect, test } from 'vitest';
import { buildReplies, splitReplies } from '../../../src/forge/text/replies.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { Limits } from '../../../src/protocol/values/limits.ts';

const repliesTo = (threads: number[], message: string) =>
  buildReplies({ threads, url: 'u' }, splitReplies(message), 'e', { commit: 'a' as CommitId, files: [] }).map(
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
