import { expect, test } from 'vitest';
import { commitTree, meshIdentity } from '../../src/git/commit/commit.ts';
import { person } from '../agents/support.ts';
import { useWorkspaces } from './support.ts';

const at = useWorkspaces();

test.each([
  ['fix: round up', '\n\n'],
  ['Round up\n\nhttps://a.test/session', '\n\n'],
  ['Round up\n\nstd::round is used now.', '\n\n'],
  ['Round up\n\n# Why\n\n---\nNote: it was wrong\nfor years.', '\n\n'],
  ['Round up\n\nRefs: #3,\n  #4\nChange-Id: I01', '\n'],
])('%j stays as it is, and git finds the trailer after it', async (message, gap) => {
  const newCommit = { message, trailers: ['Mesh-Attempt: 1'], tree: 'HEAD^{tree}', parents: [] };
  const commit = await commitTree(meshIdentity, newCommit, { gitDir: at.origin });
  const show = (format: string): string => person(at.origin, 'log', '-1', `--format=${format}`, commit);
  expect(show('%B')).toBe(`${message}${gap}Mesh-Attempt: 1`);
  expect(show('%(trailers:key=Mesh-Attempt,valueonly)')).toBe('1');
});
