import { expect, it } from 'vitest';
import { run } from '../../../src/cli/main.ts';
import { describeMembers, describeRemoval } from '../../../src/cli/members/describe.ts';
import { FakeService } from '../../peer/control/fake-service.ts';
import { CliWorld } from '../world.ts';

it('at a terminal, only --with-key prints the lasting key', async () => {
  using world = new CliWorld();
  await world.run(['init']);
  expect(world.stderr).toEqual([expect.stringContaining('peer config set takeUpdates false')]);
  const terminal = { ...world.context(), isTerminal: true };
  expect(await run(['invite'], terminal)).toBe(4);
  expect(world.stdout.join()).not.toContain('im1-');
  for (const flag of ['--with-key', '--json']) {
    expect(await run(['invite', flag], terminal)).toBe(0);
    expect(world.stdout.at(-1)).toContain('im1-');
  }
});

it('a PC that is locked out fails its health check, and says the way back', async () => {
  await using world = new CliWorld();
  await world.serve(Object.assign(new FakeService(), { problems: () => [{ type: 'locked-out', mesh: 'home' }] }));
  expect(await world.run(['status', '--check'])).toBe(1);
  expect(world.stderr.join()).toContain('run `peer invite` on one of its PCs');
});

it('two PCs of one name are told apart by their ids', () => {
  const laptop = { name: 'laptop', by: null, at: null };
  const members = [
    { ...laptop, peer: '12D3KooWaaaaaaaa', state: 'off' as const },
    { ...laptop, peer: '12D3KooWbbbbbbbb', state: 'on' as const },
  ];
  expect(describeMembers({ mesh: 'home', isOpen: false, members }, null)).toMatch(/off +a{8}\s+laptop +on +b{8}/);
});

it('`peer remove` names what the PC leaves behind', () => {
  const left = { watches: ['acme/widgets'], program: '0.2.0' };
  const text = describeRemoval({ removed: 'laptop', members: [], unsaved: null, ...left }, {});
  expect(text).toContain('To stop, run `peer unwatch --repo acme/widgets`.');
  expect(text).toContain('laptop installed the version of issue-mesh that runs on this PC (0.2.0)');
});

it('`peer remove` names the PCs that have not received the new key', () => {
  const text = describeRemoval({ removed: 'old', members: [], unsaved: null, unreached: ['laptop'] }, {});
  expect(text).toMatch(/laptop cannot be reached.*may repeat the work/);
});

it.each([
  [{}, 'its GitHub token: https://github.com/settings/tokens and https://github.com/settings/applications\n'],
  [
    { GITEA_SERVER_URL: 'https://git.example.org' },
    'its Gitea token: https://git.example.org/user/settings/applications\n',
  ],
])('`peer remove` names the token page of the forge in use: %j', (env, text) => {
  expect(describeRemoval({ removed: 'old', members: [], unsaved: null }, env)).toContain(text);
});

it('`peer remove` points at the PCs that the removed one has invited, and at no others', () => {
  const members = [
    { name: 'guest', by: 'laptop' },
    { name: 'server', by: 'desktop' },
    { name: 'desktop', by: null },
  ];
  const findPointers = (removed: string | null) =>
    describeRemoval({ removed, members, unsaved: null }, {}).match(/`peer remove .*`/g);
  expect([findPointers('laptop'), findPointers(null)]).toEqual([["`peer remove 'guest'`"], null]);
});
