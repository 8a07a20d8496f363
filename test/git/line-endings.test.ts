// @module-tag slow

import { expect, test } from 'vitest';
import { person, personPushes } from '../agents/support.ts';
import { agent, check, committed, show, signal, useWorkspaces } from './support.ts';

const at = useWorkspaces();
const lines = Array.from({ length: 9 }, (_, i) => `line ${i}`);
const files = {
  'unix.txt': `${lines.join('\n')}\n`,
  'windows.cs': `${lines.join('\r\n')}\r\n`,
  'mixed.txt': 'a\r\nb\nc\n',
};

const opened = (changes?: { readonly prompt: string }) => {
  personPushes(at.folder, files);
  return at.open(changes);
};

const base = (): string => person(at.origin, 'rev-parse', 'HEAD');

const commit = 'git add -A; git commit -qm all';
const change = `sed -i 's/line 3/LINE 3/; s/\\r$//' windows.cs; sed -i 's/line 3/LINE 3/; s/$/\\r/' unix.txt; echo d >> mixed.txt;`;

test.each([
  ['nothing', ''],
  ['one commit', commit],
  ['two commits', `${commit}; echo x > new.txt; git add -A; git commit -qm more`],
])('files keep their line ends, whatever the agent’s tools write; it makes %s', async (_, more) => {
  const workspace = await opened();
  agent(workspace, `${change} ${more}`);
  const made = await committed(workspace);
  const numbers = show(workspace, 'diff', '--numstat', base(), made, '--', 'unix.txt', 'windows.cs', 'mixed.txt');
  expect(numbers.split('\n')).toEqual(['1\t0\tmixed.txt', '1\t1\tunix.txt', '1\t1\twindows.cs']);
  // The tests see what is published.
  expect(await check(workspace, made, 'cat windows.cs')).toContain('LINE 3\r\n');
});

test('an agent may change them if that is its only change, or its task', async () => {
  const only = await opened();
  agent(only, `sed -i 's/\\r$//' windows.cs`);
  expect(await only.commits.takeSnapshot(signal)).toMatchObject({ type: 'commit' });
  const asked = await opened({ prompt: 'The CRLF in windows.cs breaks the build.' });
  agent(asked, change);
  expect(show(asked, 'diff', '--numstat', base(), await committed(asked), '--', 'windows.cs')).toMatch(/^9\t9\t/);
});

test.each(['UTF-16', 'UTF-16LE', 'ISO-8859-1'])(
  'a text that an agent writes in UTF-8 is published, and gets the encoding of the repository: %s',
  async (encoding) => {
    personPushes(at.folder, { '.gitattributes': `*.rc text working-tree-encoding=${encoding}\n` });
    const workspace = await at.open();
    // With an even number of bytes, UTF-16LE would be read as other characters.
    agent(workspace, "printf 'grün!\\n\\n' > new.rc; echo b > a.txt");
    const commit = await committed(workspace);
    expect(show(workspace, 'show', `${commit}:new.rc`)).toBe('grün!');
    expect(await check(workspace, commit, `iconv -f ${encoding} -t UTF-8 new.rc`)).toBe('grün!\n\n');
    agent(workspace, `printf 'blau\\n' | iconv -f UTF-8 -t ${encoding} > new.rc`);
    expect(show(workspace, 'show', `${await committed(workspace)}:new.rc`)).toBe('blau');
  },
);

test('a file that is only converted stays so beside other changes, and a restored file is named', async () => {
  const workspace = await opened();
  agent(workspace, `sed -i 's/\\r$//' windows.cs; sed -i 's/line 3/LINE 3/; s/$/\\r/' unix.txt; ${commit}`);
  expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({
    notices: ['restored the line endings that the repository has: unix.txt'],
  });
  expect(show(workspace, 'show', `${await committed(workspace)}:windows.cs`)).not.toContain('\r');
});
