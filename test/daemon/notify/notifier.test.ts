import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createCustomChannel, createDesktopChannel, type Deliver } from '../../../src/daemon/notify/channels.ts';
import type { Notice } from '../../../src/daemon/notify/notice.ts';
import { startNotifier } from '../../../src/daemon/notify/notifier.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import { initialState } from '../../../src/protocol/state.ts';
import { type CommitId, type PeerId, type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { pullKey } from '../../../src/protocol/values/task-key.ts';
import { beta, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { cleanEnv } from '../../support/cli.ts';
import { startConnectProxy } from '../../support/network/connect-proxy.ts';
import { freePort } from '../../support/network/free-port.ts';
import { standIn } from '../../support/system/stand-in.ts';
import { waitFor } from '../../support/wait.ts';
import { failed, pullRequest } from './phases.ts';

let folder: string;
let file: string;
let logged: string[];
let stops: (() => void)[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'notify-'));
  file = join(folder, 'told');
  [logged, stops] = [[], []];
});
afterEach(() => {
  for (const stop of stops) stop();
  rmSync(folder, { recursive: true, force: true });
});

const failedAt = (title: string, at: number) =>
  makeView(title, { state: { ...initialState, phase: failed('no tests'), endedAt: wallMs(at) } });
const failedNow = (title: string) => failedAt(title, Date.now() + 1_000);
const open = (title: string) => makeView(title);

type Channels = { readonly desktop?: Deliver; readonly custom?: Deliver };

async function start(service: FakeService, { desktop, custom }: Channels, self: PeerId = service.self, waitingMs = 0) {
  const peer = { self, view: () => service, subscribe: service.subscribe.bind(service) };
  const stop = await startNotifier(peer, {
    path: join(folder, 'notifications.json'),
    channels: [
      ...(desktop ? [{ setting: 'desktopNotifications', deliver: desktop } as const] : []),
      ...(custom ? [{ setting: 'notify', deliver: custom } as const] : []),
    ],
    log: (level, _, { reason }) => logged.push(`${level} ${reason}`),
    waitNoticeDelayMs: waitingMs,
  });
  stops.push(stop);
  return stop;
}

const lines = (): readonly string[] => (existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []);
const told = (): readonly string[] => lines().map((line) => /^"(.*?)" \(/.exec(JSON.parse(line).text)?.[1] ?? line);

it('a notify command gets each event once, even after a restart, and none from before the first start', async () => {
  const own = createCustomChannel(`cat >> '${file}'`, cleanEnv());
  const service = new FakeService(failedAt('long ago', 1_000), open('one'));
  const stop = await start(service, { custom: own });
  service.change(failedNow('one'));
  service.change(failedNow('one'));
  await waitFor('the command to be told', () => told().length > 0);
  stop();
  // The second ended while this peer was stopped. It hears of the first again, because its store was lost.
  const restarted = new FakeService(failedNow('two'));
  await start(restarted, { custom: own });
  restarted.change(failedNow('one'));
  restarted.change(failedNow('three'));
  await waitFor('the third', () => told().includes('three'));
  expect(told()).toEqual(['one', 'two', 'three']);
});

it('a notify command runs no code from a stranger’s title', async () => {
  // A notice shows only the beginning of a long title.
  const title = `$(touch a) \`touch b\` "; touch c; '`;
  const own = createCustomChannel(
    `cd '${folder}'; printf '%s\\n' "$PEER_EVENT" "$PEER_TITLE" "$PEER_TEXT" > '${file}'`,
    cleanEnv(),
  );
  const service = new FakeService();
  await start(service, { custom: own });
  service.change(failedNow(title));
  await waitFor('the command to be told', () => lines().length === 3);
  expect(lines()).toEqual(['failed', 'A task has failed', expect.stringContaining(title)]);
  expect(['a', 'b', 'c'].filter((name) => existsSync(join(folder, name)))).toEqual([]);
});

it('the desktop shows only notifications of tasks that were submitted on that PC', async () => {
  standIn(folder, 'notify-send', `printf '%s\\n' "$@" >> '${file}'; echo "\${GITHUB_TOKEN-no token}" >> '${file}'`);
  const env = cleanEnv({ PATH: `${folder}:${process.env.PATH}`, GITHUB_TOKEN: 'secret' });
  const service = new FakeService();
  const ownTold: string[] = [];
  const own = async ({ text }: { text: string }) => {
    ownTold.push(text);
    return null;
  };
  const stop = await start(service, { desktop: createDesktopChannel(env, false), custom: own }, beta);
  service.change(failedNow('from another PC'));
  await waitFor('the other channel', () => ownTold.length === 1);
  stop();
  await start(service, { desktop: createDesktopChannel(env, false) });
  service.change(failedNow('<b>bold</b> & more'));
  await waitFor('the notification', () => lines().length === 5);
  expect(lines()).toEqual([
    '--app-name=issue-mesh',
    '--',
    'A task has failed',
    expect.stringContaining('"&lt;b&gt;bold&lt;/b&gt; &amp; more"'),
    'no token',
  ]);
});

it.each([
  ['me:p%40ss', 'me:p@ss'],
  ['me:100%', 'me:100%'],
  [':tk_of_ntfy', ':tk_of_ntfy'],
])(
  'a notify URL gets the event as JSON, and a failure is logged without the secrets in the URL (%s)',
  async (written, login) => {
    const bodies: string[] = [];
    const server = createServer((request, response) => {
      let body = '';
      request.on('data', (chunk) => {
        body += chunk;
      });
      request.on('end', () => {
        bodies.push(`${request.method} ${request.headers.authorization} ${JSON.parse(body).event}`);
        response.writeHead(404).end();
      });
    }).listen(0, '127.0.0.1');
    await waitFor('the server', () => server.listening);
    const { port } = server.address() as AddressInfo;
    const service = new FakeService();
    await start(service, { custom: createCustomChannel(`http://${written}@127.0.0.1:${port}/secret`, {}) });
    service.change(failedNow('one'));
    await waitFor('the failure to be logged', () => logged.length > 0);
    server.close();
    expect(bodies).toEqual([`POST Basic ${btoa(login)} failed`]);
    expect(logged).toEqual([`warn "notify" in config.json failed: 127.0.0.1:${port} responded with HTTP status 404`]);
  },
);

it.each([
  ['1', true],
  [undefined, false],
])('with NODE_USE_ENV_PROXY=%s, a notify URL is reached through the proxy: %s', async (setting, usesProxy) => {
  await using proxy = await startConnectProxy();
  const target = `127.0.0.1:${await freePort()}`;
  const env = { HTTPS_PROXY: proxy.url, NODE_USE_ENV_PROXY: setting };
  const service = new FakeService();
  await start(service, { custom: createCustomChannel(`https://${target}/topic`, env) });
  service.change(failedNow('one'));
  await waitFor('the failure to be logged', () => logged.length > 0);
  expect(proxy.asked.includes(target)).toBe(usesProxy);
});

it('a notify command that fails is logged with its last output', async () => {
  const service = new FakeService();
  await start(service, { custom: createCustomChannel('echo "no such topic" >&2; exit 3', cleanEnv()) });
  service.change(failedNow('one'));
  await waitFor('the failure to be logged', () => logged.length > 0);
  expect(logged).toEqual(['warn "notify" in config.json failed: exit code 3: no such topic']);
});

it('a waiting task is reported only if it still waits after a while', async () => {
  const stalled = {
    type: 'declined',
    declined: [{ why: { code: 'no-token' }, until: null, names: ['alpha'], count: 1 }],
  };
  const waits = (title: string) => makeView(title, { stalled: stalled as never });
  const own = createCustomChannel(`cat >> '${file}'`, cleanEnv());
  const service = new FakeService();
  await start(service, { custom: own }, undefined, 50);
  service.change(waits('soon taken'));
  service.change(open('soon taken'));
  service.change(waits('still waiting'));
  await waitFor('the command to be told', () => told().length > 0);
  expect(told()).toEqual(['still waiting']);
});

it('a notice that could not be delivered is sent again', async () => {
  const service = new FakeService(open('one'));
  const sent: string[] = [];
  const own = async ({ event }: Notice) => (sent.push(event) === 1 ? 'the phone is off' : null);
  const options = { path: join(folder, 'notifications.json'), log: () => {}, retryAfterMs: 0 };
  stops.push(await startNotifier(service, { ...options, channels: [{ setting: 'notify', deliver: own }] }));
  service.change(failedNow('one'));
  await waitFor('the second try', () => sent.length === 2);
  expect(sent).toEqual(['failed', 'failed']);
});

describe('a pull request with a follow-up', () => {
  const source = { type: 'issue', number: 7, url: 'u', author: 'anna', labels: [] as string[] } as const;
  const trigger = { event: 'label', by: 'anna', at: wallMs(1) } as const;

  function steps(state: 'open' | 'merged', by: string, isLabelled = true): readonly TaskView[] {
    const result = { branch: 'peer/7', commit: null, pullRequest: pullRequest(state), verified: true };
    const endedAt = wallMs(Date.now() + 1_000);
    const end = {
      state: { ...initialState, phase: { name: 'done', result } as const, endedAt },
      resolution: state === 'open' ? null : { state, at: endedAt, by },
    };
    const key = 'github:acme/widgets#7' as TaskKey;
    const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;
    return [
      makeView('issue', end, { key, repository, source: { ...source, ...(isLabelled && { trigger }) } }),
      makeView('fix', end, { key: 'github:acme/widgets!8:conflict:1' as TaskKey, repository }),
    ];
  }

  /** Returns the events that the changes cause. A failure of other work marks the end of each change. */
  async function eventsAfter(...changes: readonly (readonly TaskView[])[]): Promise<readonly string[]> {
    const service = new FakeService();
    const events: string[] = [];
    const custom = async ({ event }: Notice) => (events.push(event) > 0 ? null : '');
    const options = { path: join(folder, 'notifications.json'), log: () => {}, fetchLogin: async () => 'me' };
    stops.push(
      await startNotifier(service, { ...options, channels: [{ setting: 'notify', deliver: custom } as const] }),
    );
    for (const [index, views] of changes.entries()) {
      for (const view of views) service.change(view);
      service.change(makeView(`end ${index}`, { state: failedNow('end').state }, {}, 2_000));
      await waitFor('the end of the change', () => events.filter((event) => event === 'failed').length > index);
    }
    return events.filter((event) => event !== 'failed');
  }

  it('is reported if its CI fails days after its last step', async () => {
    const [issue] = steps('open', '') as [TaskView];
    const pull = { number: 8, state: 'open', checks: 'failed', review: null, isStopped: false, at: wallMs(Date.now()) };
    const service = new FakeService();
    const titles: string[] = [];
    const custom = async ({ title }: Notice) => (titles.push(title) > 0 ? null : '');
    const options = { path: join(folder, 'notifications.json'), log: () => {}, waitNoticeDelayMs: 0 };
    stops.push(
      await startNotifier(service, { ...options, channels: [{ setting: 'notify', deliver: custom } as const] }),
    );
    const endedAt = wallMs(Date.now() - 3 * 24 * 3_600_000);
    service.change({ ...issue, state: { ...issue.state, endedAt }, pull: pull as TaskView['pull'] });
    await waitFor('the notice', () => titles.length > 0);
    expect(titles).toEqual(['A pull request needs you: CI fails']);
  });

  it('is reported once as ready and once as merged, also by a PC that has forgotten the merge', async () => {
    const events = await eventsAfter(steps('open', ''), steps('merged', 'ben'), steps('open', ''));
    expect(events).toEqual(['finished', 'merged']);
  });

  it.each([
    ['labelled', 'anna', true],
    ['submitted', 'me', false],
  ])('is not reported as merged to the person who %s and merged it', async (_, by, isLabelled) => {
    expect(await eventsAfter(steps('open', '', isLabelled), steps('merged', by, isLabelled))).toEqual(['finished']);
  });
});

it('a base branch that turns red is one notification for all its pull requests', async () => {
  const titles: string[] = [];
  const commit = 'c'.repeat(40) as CommitId;
  const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;
  const done = (number: number, at: number, findings: object) => {
    const result = { branch: 'b', commit, pullRequest: { number, url: 'u', state: 'open' }, ...findings } as const;
    return { state: { ...initialState, phase: { name: 'done', result }, endedAt: wallMs(at) } } as const;
  };
  const service = new FakeService(
    ...[1, 2].map((pull) => makeView(`${pull}`, done(pull, 1_000, { verified: true }), { repository })),
  );
  await start(service, {
    custom: async ({ title }) => {
      titles.push(title);
      return null;
    },
  });
  for (const pull of [1, 2]) {
    const red = done(pull, Date.now() + 1_000, {
      verified: false,
      testProblem: { code: 'fails-on-base', subject: 't' },
    });
    service.change(
      makeView('Recheck', red, { repository, key: pullKey(repository, pull, { kind: 'recheck', id: commit }) }),
    );
    service.change(failedNow(`after ${pull}`));
    await waitFor('the later failure', () => titles.length > pull);
  }
  expect(titles.toSorted()).toEqual(['A task has failed', 'A task has failed', 'The checks of a base branch fail']);
});
