import { expect, test } from 'vitest';
import type { Cause } from '../../../src/protocol/causes.ts';
import { causeText, stallText } from '../../../src/view/text/cause-text.ts';

test.each<[Cause, string]>([
  [{ code: 'no-token' }, 'it has no GitHub token (start the peer there with a GITHUB_TOKEN)'],
  [{ code: 'token-rejected' }, 'its GitHub token was rejected (start the peer there with a valid GITHUB_TOKEN)'],
  [
    { code: 'certificate' },
    "it does not trust the git server's certificate (set http.sslCAInfo there with `git config --global`)",
  ],
  [
    { code: 'other-forge', server: 'https://git.example.org' },
    "it is set up for https://git.example.org, but the task's repository is on another server (set the same GITEA_SERVER_URL on every PC, or unset it on all of them)",
  ],
  [{ code: 'unreachable' }, 'it cannot reach the repository'],
  [{ code: 'disk-full', said: '0.1 GiB free' }, 'its disk is full (0.1 GiB free; free some disk space there)'],
  [{ code: 'memory-full' }, 'its memory is full (close some programs there)'],
  [
    { code: 'agent-fails', said: 'exit code 2' },
    'its agent ended within seconds for two tasks in a row (exit code 2; run the agent there by hand, then `peer resume`)',
  ],
])('the cause %j is shown with its fix', (why, text) => {
  expect(causeText(why, null, null)).toBe(text);
});

test('PCs with the same cause are named together, with the next try if no person has to act', () => {
  const names = ['desktop', 'laptop'];
  const text = (why: Cause, until: string | null) =>
    stallText({ type: 'declined', declined: [{ why, until, count: 2, names }] }, (at) => String(at));
  expect(text({ code: 'no-token' }, '10:42')).toBe(
    'desktop and laptop have no GitHub token (start the peer there with a GITHUB_TOKEN)',
  );
  expect(text({ code: 'unreachable' }, '10:42')).toBe(
    'desktop and laptop cannot reach the repository (next try at 10:42)',
  );
});
test('a remembered cause comes with its time and the next try', () => {
  expect(causeText({ code: 'disk-full', said: '0.1 GiB free' }, { foundAt: '14:03', until: '14:04' }, String)).toBe(
    'its disk is full (0.1 GiB free; as of 14:03; next try at 14:04; free some disk space there)',
  );
});
