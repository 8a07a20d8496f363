import { expect, test } from 'vitest';
import { name, Setup } from '../../forge/github/setup.ts';
import { reportBlocked } from './report-blocked.ts';

test.each([
  [false, 'waits until #5, Acme/tools#6 and work in a private repository are closed'],
  [true, 'waits until #5, Acme/tools#6 and Acme/secret#7 are closed'],
])(
  'the comment on a blocked issue names private ones only where the repository is private: %s',
  async (isPrivate, text) => {
    const issues = [{ number: 1, title: 'Door' }];
    const others = [{ name: 'tools' }, { name: 'secret', isPrivate: true }];
    await using setup = await Setup.start({ issues, isPrivate }, undefined, Date.now, others);
    const blockers = [name.name, 'tools', 'secret'].map((one, index) => ({
      repository: { ...name, name: one },
      number: 5 + index,
    }));
    await reportBlocked(setup, 1, blockers);
    expect(setup.github.comments(1).map(({ body }) => body)).toEqual([expect.stringContaining(text)]);
  },
);
