import { expect, it } from 'vitest';
import { RepositoryError } from '../../../src/agents/intake/errors.ts';
import { toExitReport } from '../../../src/cli/errors.ts';
import { GitError } from '../../../src/git/git.ts';

it.each([
  [
    new RepositoryError('not-there', 'there is no branch next:\n  check --base'),
    2,
    'there is no branch next: check --base',
  ],
  [new GitError('network', 'git fetch: no route to host', '', 128), 1, 'git fetch: no route to host'],
  [new SuppressedError(new Error('cannot close'), new GitError('network', 'no route', '', 128)), 1, 'no route'],
  [
    Object.assign(new Error('ENOSPC: write'), { code: 'ENOSPC' }),
    1,
    'the disk is full (ENOSPC: write): free some space',
  ],
  [
    new Error('x is undefined'),
    1,
    'unexpected error: x is undefined. For details, run the command again with LOG_LEVEL=debug.',
  ],
])('%s ends a command with %i', (error, exitCode, message) => {
  expect(toExitReport(error, 'submit')).toEqual({ exitCode, message });
});
