import { describe, expect, it } from 'vitest';
import { describeStatus } from '../../../src/cli/output/describe-status.ts';
import { statusJson } from '../../../src/peer/control/status-json.ts';
import { type PeerId, wallMs } from '../../../src/protocol/values/ids.ts';
import { unavailableText } from '../../../src/view/text/peer-text.ts';
import { beta, FakeService, makeView } from '../../peer/control/fake-service.ts';

describe('the status of a mesh', () => {
  it('warns of PCs that run agents without a sandbox', () => {
    const status = statusJson(new FakeService(makeView('Fix it')));
    const within = (sandbox: string | null) => ({
      ...status,
      peers: status.peers.map((peer) => ({ ...peer, sandbox })),
    });
    // The other one runs no agents.
    expect(describeStatus(within(null), 0)).toContain('no sandbox on alpha: agents there can read all your files');
    expect(describeStatus(within('bubblewrap'), 0)).not.toContain('no sandbox');
  });

  it('says for a day that a subscription has billed extra usage, and how to stop it', () => {
    const status = statusJson(new FakeService(makeView('Fix it')));
    const time = new Date(0).toISOString();
    const ended = { startedAt: time, endedAt: time, outcome: 'done', reason: null, keptIn: null, checkpoints: [] };
    const attempt = {
      ...ended,
      number: 1,
      worker: beta,
      agent: 'claude-code',
      costUsd: 1.5,
      extraUsage: true as const,
    };
    const billed = { ...status, tasks: status.tasks.map((task) => ({ ...task, attempts: [attempt] })) };
    expect(describeStatus(billed, 3_600_000)).toMatch(/beta .*extra usage.*\$1\.50.*planReservePercent/);
    expect(describeStatus(billed, 25 * 3_600_000)).not.toContain('extra usage');
  });

  it('names several PCs that cannot work on tasks from GitHub for the same reason in one line', () => {
    const service = new FakeService();
    const peers = service.peers();
    service.peers = () =>
      peers.map((peer) => ({ ...peer, advert: { ...peer.advert, noGitHub: { code: 'no-token' } as const } }));
    expect(describeStatus(statusJson(service), 0)).toContain(
      '\nalpha and beta cannot work on tasks from GitHub: they have no GitHub token (start the peer there with a GITHUB_TOKEN)\n',
    );
  });

  it('names the PCs that cannot work on tasks from GitHub, and the fix', () => {
    const service = new FakeService();
    const peers = service.peers().map((peer) => ({
      ...peer,
      advert: { ...peer.advert, ...(peer.self && { noGitHub: { code: 'token-rejected' } as const }) },
    }));
    service.peers = () => peers;
    expect(describeStatus(statusJson(service), 0)).toContain(
      '\nalpha cannot work on tasks from GitHub: its GitHub token was rejected (start the peer there with a valid GITHUB_TOKEN)\n',
    );
    expect(describeStatus(statusJson(new FakeService()), 0)).not.toContain('from GitHub');
    const [alone] = statusJson(service).peers;
    expect(alone && unavailableText(alone, 0)).toMatch(/^its GitHub token was rejected/);
    expect(alone && unavailableText({ ...alone, running: 1 }, 0)).toBeNull();
  });

  it('names the versions of the PCs if they differ, also of those that are off', () => {
    const status = { ...statusJson(new FakeService()), names: { a: 'attic', b: 'desk', c: 'cabin' } };
    expect(describeStatus({ ...status, versions: { a: '0.2.0', b: '0.1.0', c: '0.2.0' } }, 0)).toContain(
      'different versions: 0.2.0 on attic and cabin, 0.1.0 on desk. To update all PCs, run `peer update --all PACKAGE`.',
    );
    expect(describeStatus({ ...status, versions: { a: '0.2.0', b: '0.2.0' } }, 0)).not.toContain('versions:');
  });

  it('names a PC that was lost', () => {
    const service = new FakeService();
    service.vanished = [{ peer: 'gamma' as PeerId, name: 'gamma', lostAt: wallMs(0) }];
    expect(describeStatus(statusJson(service), 90_000)).toContain('\ngamma unexpectedly disconnected 90 s ago\n');
  });

  it('explains why there are no other PCs, and if the peer of this PC is not running', () => {
    const { peers, ...rest } = statusJson(new FakeService());
    const others = peers.filter(({ self }) => !self);
    const alone = { ...rest, peers: peers.filter(({ self }) => self) };
    const invite = 'No other PC was found. To add a PC, run `peer invite`.';
    expect(describeStatus(alone, 0)).toContain(invite);
    const lost = [{ peer: beta, name: 'beta', lostAt: '1970-01-01T00:00:00.000Z' }];
    expect(describeStatus({ ...alone, lost }, 0)).not.toContain('peer invite');
    expect(describeStatus({ ...alone, names: { [beta]: 'beta' } }, 0)).toContain(
      'No other PC is connected. Run `peer start` on your other PCs, or add a PC with `peer invite`.',
    );
    const isOff = 'No peer is running on this PC. To start one, run `peer start`.';
    expect(describeStatus({ ...rest, peers: others }, 0)).toContain(isOff);
    expect(describeStatus({ ...rest, peers: others }, 0)).not.toContain('peer invite');
    expect(describeStatus({ ...rest, peers }, 0)).not.toContain(isOff);
  });

  it('counts the tasks that two PCs may work on', () => {
    const view = makeView('Fix it');
    const generation = { ...view.generation, forced: true };
    const service = new FakeService({ ...view, generation });
    expect(describeStatus(statusJson(service), 0)).toContain('a disconnected PC may also be working on 1 task');
    expect(describeStatus(statusJson(new FakeService(view)), 0)).not.toContain('disconnected');
  });
});

describe('long names from other PCs', () => {
  it('are shortened to leave room for the rest of the line', () => {
    const status = statusJson(new FakeService());
    const peers = status.peers.map((peer) => ({ ...peer, name: 'p'.repeat(100) }));
    const text = describeStatus({ ...status, mesh: 'm'.repeat(100), peers }, 0);
    expect(text).toMatch(/^mesh m{39}…, 2 PCs$/m);
    expect(text).toMatch(/^p{39}… \(here\) /m);
  });
});

it('a PC with several agents shows which one takes new work, and until when the others rest', () => {
  const status = statusJson(new FakeService());
  const until = new Date(3_600_000).toISOString();
  const agents = [
    { name: 'claude-code', until },
    { name: 'command', until: null },
    { name: 'anthropic', until: null },
  ];
  const peers = status.peers.map((peer) => (peer.self ? { ...peer, agents } : peer));
  expect(describeStatus({ ...status, peers }, 0)).toMatch(
    /^agents of alpha: claude-code is paused until \d\d:\d\d, command takes new work, anthropic is ready$/m,
  );
  expect(describeStatus(status, 0)).not.toContain('agents of');
});

it('healthy watches share one line, and one that nobody polls has its own', () => {
  const watches = Array.from({ length: 30 }, (_, index) => ({
    repository: `acme/shop${index}`,
    label: 'peer',
    since: new Date(0).toISOString(),
    bots: [],
    budgetUsd: null,
    poller: index === 7 ? null : { peer: beta, name: 'beta' },
    here: null,
  }));
  expect(describeStatus({ ...statusJson(new FakeService()), watches }, 0).match(/^watching.*/gm)).toEqual([
    'watching 29 repositories; to list them, run `peer watch`',
    'watching acme/shop7 for the label peer, not polled by any PC yet',
  ]);
});
