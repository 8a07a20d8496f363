import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkOutBranch, cloneGitOptions, cloneMirror } from '../../src/git/clone/clone.ts';
import { readDefaultBase, readRemoteBranches } from '../../src/git/remote/branches.ts';
import { commitIdSchema } from '../../src/protocol/values/ids.ts';
import { person } from '../agents/support.ts';
import { signal, useWorkspaces } from './support.ts';

const at = useWorkspaces();

/** Returns a checkout with two commits, a second branch and both kinds of tags. */
function createCheckout(...initFlags: readonly string[]): string {
  const checkout = join(at.folder, 'source');
  person(at.folder, 'init', '--quiet', ...initFlags, checkout);
  for (const message of ['first', 'second']) person(checkout, 'commit', '--quiet', '--allow-empty', '-m', message);
  person(checkout, 'branch', 'feature/ü');
  person(checkout, 'tag', 'light');
  person(checkout, 'tag', '-m', 'annotated', 'v1');
  return checkout;
}

const describeClone = (clone: string) => ({
  refs: person(clone, 'for-each-ref', '--format=%(refname) %(objectname) %(*objectname) %(symref) %(upstream)'),
  head: person(clone, 'symbolic-ref', 'HEAD'),
  commits: person(clone, 'rev-list', '--all'),
  settings: person(clone, 'config', '--local', '--get-regexp', '^(core|extensions)\\.|fetch$').split('\n').toSorted(),
});

test.each([
  ['a plain repository', ['--initial-branch=master'], []],
  ['a repository with SHA-256 ids', ['--initial-branch=main', '--object-format=sha256'], []],
  ['a shallow repository', ['--initial-branch=v1.x/"a"'], ['--depth=1', '--no-single-branch']],
])('the clone of %s equals the one that git makes', async (_, initFlags, mirrorFlags) => {
  const [mirror, ours, theirs] = [join(at.folder, 'a "#mirror'), join(at.folder, 'ours'), join(at.folder, 'theirs')];
  person(at.folder, 'clone', '--quiet', '--bare', ...mirrorFlags, `file://${createCheckout(...initFlags)}`, mirror);
  person(mirror, '--git-dir=.', 'config', '--remove-section', 'remote.origin');
  await cloneMirror(ours, mirror, signal);
  person(at.folder, 'clone', '--quiet', '--shared', '--no-checkout', mirror, theirs);
  expect(describeClone(ours)).toEqual(describeClone(theirs));
  expect(person(ours, 'remote', 'get-url', 'origin')).toBe(mirror);
  expect(existsSync(join(ours, '.git', 'hooks'))).toBe(true);
});

test("a name and a URL stay text in the clone's config", async () => {
  const [gitDir, clone] = [join(createCheckout(), '.git'), join(at.folder, 'ours')];
  const text = ' A "B" \\ #c; $& \n[core]\n\tpager = d';
  await cloneMirror(clone, gitDir, signal, { name: text, email: 'a@example.com' });
  const commit = commitIdSchema.parse(person(clone, 'rev-parse', 'light'));
  await checkOutBranch('work', commit, { url: `/${text}`, authorization: null }, cloneGitOptions(clone, signal));
  const settings = person(clone, 'config', '--local', '--list', '-z').split('\0');
  expect(settings).toEqual(expect.arrayContaining([`user.name\n${text}`, `remote.origin.url\n/${text}`]));
});

test('the default branch of a folder is the one that git names, also with packed refs and in a worktree', async () => {
  const [checkout, worktree] = [createCheckout('--initial-branch=trunk'), join(at.folder, 'worktree')];
  person(checkout, 'worktree', 'add', '--quiet', worktree, 'feature/ü');
  person(checkout, 'pack-refs', '--all');
  for (const url of [at.origin, checkout, worktree]) {
    const remote = { url, authorization: null };
    const { defaultBranch: branch = '', tips } = await readRemoteBranches(remote, signal);
    expect(await readDefaultBase(remote, signal)).toEqual({ branch, commit: tips.get(branch) });
  }
});
