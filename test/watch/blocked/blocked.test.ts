import { expect, test } from 'vitest';
import { gitHubSettings } from '../../../src/forge/github/api/settings.ts';
import { WatchClient } from '../../../src/forge/github/tracker.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { name, Setup } from '../../forge/github/setup.ts';

test.each([
  [false, 'waits until #5, Acme/tools#6 and work in a private repository are closed'],
  [true, 'waits until #5, Acme/tools#6 and Acme/secret#7 are closed'],
])(
  'the comment on a blocked issue names private ones only where the repository is private: %s',
  async (isPrivate, text) => {
    const issues = [{ number: 1, title: 'Door' }];
    const others = [{ name: 'tools' }, { name: 'secret', isPrivate: true }];
    await using setup = await Setup.start({ issues, isPrivate }, undefined, Date.now, others);
    const { blockedIssues } = new WatchClient(gitHubSettings(setup.env()), () => wallMs(Date.now()));
    await blockedIssues.updateProgressComment(name, 1, ['#5', 'Acme/tools#6', 'Acme/secret#7']);
    expect(setup.github.comments(1).map(({ body }) => body)).toEqual([expect.stringContaining(text)]);
  },
);
