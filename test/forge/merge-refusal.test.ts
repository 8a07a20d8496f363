import { expect, test } from 'vitest';
import { ForgeError } from '../../src/forge/errors.ts';
import { GitHubApi } from '../../src/forge/github/api/api.ts';
import { RepositoryClient } from '../../src/forge/github/client.ts';
import { enqueueMutation, mergeMutation } from '../../src/forge/github/queries.ts';
import { gitHubSettings } from '../../src/forge/github/settings.ts';
import { toMergeRefusal } from '../../src/forge/pulls/merge-refusal.ts';

test.each([
  ['Base branch was modified. Review and try the merge again.', 'brief'],
  ['Pull Request is not mergeable', 'brief'],
  ['Merge already in progress', 'brief'],
  ['Resource not accessible by personal access token', 'fixable'],
  ['This pull request is part of a stack and must be merged using the asynchronous merge REST API.', 'final'],
])('the answer %j of GitHub is %s, and only a final one says to do it by hand', async (message, kind) => {
  const fetch = async () => Response.json({ errors: [{ type: 'UNPROCESSABLE', message }] });
  const client = new RepositoryClient(new GitHubApi({ ...gitHubSettings({}), fetch }, {}), { owner: 'a', name: 'b' });
  for (const mutation of [mergeMutation, enqueueMutation]) {
    const refusal = await client.query(mutation).then(() => null, toMergeRefusal);
    expect([refusal?.kind, refusal?.reason.includes('yourself')]).toEqual([kind, kind === 'final']);
  }
});

test('a server error is brief, and a setting of the repository can be fixed', () => {
  expect(toMergeRefusal(new ForgeError('network', 'Gitea fails', 'wait', 500)).kind).toBe('brief');
  const error = new ForgeError('invalid', 'the repository allows no merge method', 'allow a merge method', null);
  expect(toMergeRefusal(error)).toEqual({ kind: 'fixable', reason: 'allow a merge method' });
});
