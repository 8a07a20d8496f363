import { expect, test, vi } from 'vitest';
import { MeshComments } from '../../src/forge/comments.ts';
import type { ForgeRepository } from '../../src/forge/server.ts';

test("of several comments with one marker, only another account's newer one stays beside the oldest", async () => {
  const marker = '<!-- issue-mesh: event 1 -->';
  const comments = ['anna', 'anna', 'bob', 'mesh'].map((login, id) => ({ id, by: { login }, body: marker }));
  const deleteComment = vi.fn(async (_id: number) => {});
  const tracker = { listComments: async () => comments, deleteComment };
  const forge = { name: { owner: 'acme' }, server: { fetchLoginName: async () => 'mesh' }, tracker };
  await new MeshComments(forge as unknown as ForgeRepository, async () => true).ensure(7, { marker, body: marker });
  expect(deleteComment.mock.calls).toEqual([[1], [3]]);
});
