// @module-tag slow
// @module-tag promise (`peer merge` approves only what it has shown)

import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { run } from '../../../src/cli/main.ts';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import * as diffs from '../../../src/daemon/work/diff.ts';
import { openForge } from '../../../src/forge/open.ts';
import { formatPullMarker } from '../../../src/forge/text/pull-marker.ts';
import { stubControlDeps } from '../../../src/peer/control/app.ts';
import { type Handlers, routes } from '../../../src/peer/control/routes.ts';
import { OldTestResults } from '../../../src/protocol/checks.ts';
import { assign, endAttempt, initialState, type TaskResult } from '../../../src/protocol/state.ts';
import { digestOf } from '../../../src/protocol/values/attempt/passage-version.ts';
import { type CommitId, hostIdSchema, type TaskId, wallMs } from '../../../src/protocol/values/ids.ts';
import { issueKey, pullKey } from '../../../src/protocol/values/task-key.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { readMergePreview } from '../../../src/watch/intake/preview-merge.ts';
import { name, Setup } from '../../forge/github/setup.ts';
import { alpha, FakeService, makeView } from '../../peer/control/fake-service.ts';
import type { Env } from '../../support/cli.ts';
import { git } from '../../support/git/repository.ts';
import { waitFor } from '../../support/wait.ts';
import { commit } from '../work/desk.ts';
import { CliWorld } from '../world.ts';

const { privateKey } = generateKeyPairSync('rsa', {
  modulusLength: 2_048,
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
});
const permissions = { contents: 'write', issues: 'write', pull_requests: 'write' } as const;
const app = { id: 42, slug: 'my-mesh', privateKey, installedOn: ['Acme/Widgets'], permissions };

const issueBody = `<!-- A template. -->\nIt adds up wrongly.\n${'A line of the log.\n'.repeat(20)}The end.`;

let world: CliWorld;
let setup: Setup;
let service: FakeService;
let clone: string;
let polls: number[];

/** The peer decides with the poller's code. */
function serve(more: Handlers = {}): Promise<void> {
  const mesh = connectMesh(setup.env(), service, () => {});
  const forgeDecision: Handlers['forgeDecision'] = ({ body }) => {
    const { watch } = service.watched[0] ?? expect.unreachable();
    return readMergePreview(openForge(setup.env()).repository(watch), watch, mesh, body, () => wallMs(Date.now()));
  };
  const forgePoll: Handlers['forgePoll'] = ({ body }) => polls.push(body.number);
  return world.serve(service, { ...stubControlDeps, handlers: { forgeDecision, forgePoll, ...more } });
}

beforeEach(async () => {
  world = new CliWorld();
  const issues = [1, 2, 3].map((number) => ({ number, title: `Issue ${number}`, body: issueBody, labels: ['peer'] }));
  setup = await Setup.start({ issues, people: { anna: 'write', 'mesh-bot': 'write' } }, app);
  service = new FakeService();
  const watch = { ...name, label: 'peer', since: wallMs(0), bots: [], budgetUsd: null, autoMerge: false };
  service.watched = [{ key: watchKeyOf(watch), watch, poller: null, isOurs: true }];
  clone = join(world.folder, 'clone');
  git(world.folder, 'clone', '--quiet', setup.bare, clone);
  polls = [];
  await serve();
});
afterEach(() => Promise.all([world[Symbol.asyncDispose](), setup[Symbol.asyncDispose]()]));

function push(branch: string, files: Readonly<Record<string, string>>, from = branch): CommitId {
  git(clone, 'checkout', '--quiet', '-B', branch, `origin/${from}`);
  const head = commit(clone, files) as CommitId;
  git(clone, 'push', '--quiet', 'origin', branch);
  return head;
}

function addResult(draft: Parameters<typeof makeView>[2], result: TaskResult, endedAtMs = Date.now()): void {
  const at = wallMs(endedAtMs);
  const state = endAttempt(assign(initialState, alpha, at), { type: 'done', result }, at);
  const view = makeView('Fix it', { state }, { repository: { type: 'github', ...name }, ...draft }, at);
  service.views.set(view.task.id, view);
}

/** The issue gets a verified pull request. */
function publish(
  issue: number,
  findings: Partial<TaskResult> = {},
  files: Record<string, string> = { 'a.txt': `issue ${issue}\n` },
) {
  const branch = `peer/issue-${issue}`;
  const head = push(branch, files, 'main');
  const number = setup.github.openPull({ title: 'Work', body: '', head: branch, base: 'main', author: 'mesh-bot' });
  const pullRequest = { number, url: `https://forge.test/pull/${number}`, state: 'open' } as const;
  const result = { branch, commit: head, pullRequest, verified: true, ...findings };
  const source = { type: 'issue' as const, number: issue, url: 'u', author: 'anna', labels: [] };
  addResult({ key: issueKey(name, issue), source }, result);
  return { number, branch, head, result, id: `${issue}@${head.slice(0, 7)}` };
}

/** Each of the `keys` answers one question. A function runs while that question is open, and then `m` is pressed, or else `c` if it returns that. */
async function merge(args: readonly string[], keys?: readonly (string | (() => unknown))[], env: Env = {}) {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(text);
  const pending = [...(keys ?? [])];
  const askKey = async (question: string, offered: readonly string[]): Promise<string | null> => {
    print(question);
    const key = pending.shift() ?? null;
    if (typeof key !== 'function') return offered.find((one) => one === key) ?? null;
    return (await key()) === 'c' ? 'c' : 'm';
  };
  const context = world.context({ ...setup.env(), PATH: process.env.PATH, GIT_PAGER: 'cat', NO_COLOR: '1', ...env });
  const askText = async () => ({ text: 'Say it twice.', end: 'send' }) as const;
  const terminal = keys && { isTerminal: true, askKey, askText };
  const code = await run(['merge', ...args], { ...context, ...terminal, out: print, err: print });
  return { code, text: lines.join('\n') };
}

const warningList = `- \`lint\` has not started.\n\n${formatPullMarker({ type: 'warnings', approvalId: 1, keys: ['0a1b2c3d'] })}`;

const listApproved = (): readonly number[] =>
  setup.github
    .pulls()
    .map(({ number }) => number)
    .filter((number) =>
      setup.github.comments(number).some(({ author, body }) => author === 'mesh-bot' && body === '/peer merge'),
    );

test('goes through the results, and approves, sends back or skips each', async () => {
  const [first] = [publish(1), publish(2), publish(3)];
  const requests: unknown[] = [];
  const retry: Handlers['retry'] = ({ id, body }) => {
    requests.push(body);
    return { type: 'submitted', task: id as TaskId };
  };
  await serve({ retry });
  const { code, text } = await merge([], ['m', 'c', 's']);
  expect(text).toMatch(
    /\+issue 1.*\[1\/3\] Acme\/Widgets PR #4.*its checks pass.*Approved PR #4.*\+issue 2.*\+issue 3/s,
  );
  expect(text).toContain('1 approved, 1 sent back, 1 skipped.');
  expect([code, listApproved()]).toEqual([0, [first.number]]);
  expect(polls).toEqual([first.number]);
  expect(requests).toMatchObject([{ answer: 'Say it twice.' }]);
  expect(setup.github.violations()).toEqual([]);
});

test('a request for a change is not sent after a push, and its text stays', async () => {
  const { branch } = publish(1);
  const retry = vi.fn();
  await serve({ retry });
  const { text } = await merge(['1'], [() => push(branch, { 'b.txt': 'b' }) && 'c', 'q']);
  expect(text).toMatch(/Nothing was sent, because the pull request has a new commit.*\+b\n.*Your text is kept/s);
  expect(retry).not.toHaveBeenCalled();
  expect((await merge(['1'], ['q'])).text).toContain('Your earlier text:\n| Say it twice.');
});

test('ends by counting the results that it has left out', async () => {
  publish(1);
  publish(2, { verified: false });
  expect((await merge([], ['m'])).text).toMatch(/Approved PR #4.*\nStill waiting for you: 1 result.*`peer inbox`\.$/);
});

test('a script must name the commit, and a refusal does not stop the other ids', async () => {
  const [, second] = [publish(1), publish(2)];
  expect(await merge(['1'])).toMatchObject({ code: 2, text: expect.stringContaining('ID@COMMIT') });
  const { code, text } = await merge(['1@0123456', '9@0123456', second.id, '--json', '--repo', 'Acme/Widgets']);
  expect(text.split('\n').map((line) => JSON.parse(line))).toMatchObject([
    { result: 'refused', url: 'https://forge.test/pull/4', reason: expect.stringContaining('and not 0123456') },
    { result: 'refused', id: null },
    { result: 'approved', commit: second.head },
  ]);
  expect([code, listApproved()]).toEqual([1, [second.number]]);
});

describe('approves nothing', () => {
  type Published = ReturnType<typeof publish>;

  test.each<[string, (pull: Published) => unknown, string]>([
    [
      'a push',
      ({ branch }) => push(branch, { 'b.txt': 'b' }),
      'the pull request has a new commit.*\\+b\\n.*not checked: the mesh has not tested',
    ],
    ['a comment', ({ number }) => setup.github.comment(number, 'anna', 'Wait.'), 'anna on the pull request.*\\| Wait'],
    ['a comment on the issue', () => setup.github.comment(1, 'anna', 'Wait.'), 'anna on issue #1.*\\| Wait'],
    [
      'a stop',
      ({ number }) => setup.github.comment(number, 'anna', '/peer stop'),
      'cannot approve this here, because someone has stopped',
    ],
    [
      'a removed label',
      () => setup.github.label(1, 'peer', 'anna', 'unlabeled'),
      'anna removed the label `peer` from #1',
    ],
    [
      'a list of warnings',
      ({ number }) => setup.github.comment(number, 'mesh-bot', warningList),
      'warning .*`lint` has not started',
    ],
  ])('after %s between the diff and the key', async (_, meanwhile, cause) => {
    const pull = publish(1);
    const { code, text } = await merge(['1'], [() => meanwhile(pull)]);
    expect(text).toMatch(new RegExp(`Nothing is approved yet.*${cause}.*\\[q\\]uit\\? $`, 's'));
    expect([code, listApproved()]).toEqual([130, []]);
  });

  test.each<[string, (pull: number) => unknown, string]>([
    ['a comment', (pull) => setup.github.comment(pull, 'anna', 'Wait.'), 'anna has just commented'],
    ['a comment on the issue', () => setup.github.comment(1, 'anna', 'Wait.'), 'anna has just commented'],
    ['a list of warnings', (pull) => setup.github.comment(pull, 'mesh-bot', warningList), 'has just listed a warning'],
  ])('after %s that comes in the same moment as the approval', async (_, write, cause) => {
    const { id, number } = publish(1);
    setup.github.plan('issues/create-comment', { type: 'first', run: () => void write(number) });
    expect([(await merge([id])).text, listApproved()]).toEqual([expect.stringContaining(cause), []]);
  });

  test.each<[Partial<TaskResult>, string]>([
    [{ oldTests: OldTestResults.indexOf('fail') }, 'Existing tests have changed'],
    [{ incomplete: true }, 'left some of its work out'],
    [{ inRelease: true }, 'under a released version'],
    [{ verified: false }, 'its checks fail'],
  ])('by its commit for a result with %j', async (findings, cause) => {
    expect(await merge([publish(1, findings).id])).toMatchObject({ code: 1, text: expect.stringContaining(cause) });
    expect(listApproved()).toEqual([]);
  });

  test('by its commit after an objection, whatever has followed, and names the command that shows it', async () => {
    const { number, branch, result } = publish(1);
    setup.github.comment(number, 'anna', 'Wait.');
    const commit = push(branch, { 'a.txt': 'more' });
    const source = { type: 'pull' as const, number, url: 'u', branch, why: 'reviews' as const, threads: [] };
    addResult(
      { key: pullKey(name, number, { kind: 'review', id: '1' }), source },
      { ...result, commit },
      Date.now() + 5_000,
    );
    expect((await merge([`1@${commit}`])).text).toContain(
      'anna has commented. To read it and decide, run `peer merge 4`',
    );
    expect(listApproved()).toEqual([]);
  });

  test('if warnings were listed before the last follow-up, because an approval accepts those too', async () => {
    const { number, branch, head, result, id } = publish(1);
    setup.github.comment(number, 'mesh-bot', warningList);
    const source = { type: 'pull' as const, number, url: 'u', branch, why: 'reviews' as const, threads: [] };
    const key = pullKey(name, number, { kind: 'review', id: '1' });
    addResult({ key, source }, { ...result, commit: head }, Date.now() + 5_000);
    expect((await merge([id])).text).toContain('it has a warning');
    expect(listApproved()).toEqual([]);
  });

  test('if the head cannot be read after the comment', async () => {
    const { id } = publish(1);
    const failNextRead = (): void => setup.github.plan('pulls/get', { type: 'answer', status: 422 });
    setup.github.plan('issues/create-comment', { type: 'first', run: failNextRead });
    expect(await merge([id])).toMatchObject({ code: 1, text: expect.stringContaining('could not be read again') });
    expect(listApproved()).toEqual([]);
  });

  test('and says so if it cannot take its comment back', async () => {
    const { id, branch } = publish(1);
    setup.github.plan('issues/create-comment', { type: 'first', run: () => void push(branch, { 'b.txt': 'b' }) });
    setup.github.plan('issues/delete-comment', { type: 'answer', status: 422 });
    expect((await merge([id])).text).toContain('delete your comment `/peer merge`');
  });

  test.each([
    ["a reader's token", { GITHUB_TOKEN: 'reader-token' }, 'reader has no write access'],
    ['the credentials of another server', { GITEA_SERVER_URL: 'http://127.0.0.1:9' }, 'on another server'],
  ])('with %s', async (_, env, cause) => {
    expect(await merge([publish(1).id], undefined, env)).toMatchObject({
      code: 1,
      text: expect.stringContaining(cause),
    });
    expect(setup.github.comments(4)).toEqual([]);
  });

  test("with a GitHub App's credentials", async () => {
    const keyFile = join(world.folder, 'app.pem');
    writeFileSync(keyFile, privateKey);
    const env = { GITHUB_TOKEN: undefined, GITHUB_APP_ID: '42', GITHUB_APP_PRIVATE_KEY_FILE: keyFile };
    expect((await merge([publish(1).id], undefined, env)).text).toMatch(
      /only a person can approve.*env -u GITHUB_APP_ID/,
    );
    expect(setup.github.comments(4)).toEqual([]);
  });

  test('in a repository that is not watched', async () => {
    service.watched = [];
    expect((await merge([publish(1).id])).text).toMatch(
      /peer watch --repo.*`gh pr merge https:\/\/forge.test\/pull\/4`.*`peer diff 1`/,
    );
  });
});

test('one key accepts the warnings and comments that stand above the question', async () => {
  const { number } = publish(1, { oldTests: OldTestResults.indexOf('fail'), incomplete: true });
  setup.github.comment(number, 'mesh-bot', 'LGTM');
  const { code, text } = await merge([], ['m']);
  expect(text).toMatch(/\+issue 1.*\| LGTM.*left some of its work out.*Existing tests have changed/s);
  // By default, the fake's branch has a rule that is not met.
  expect(text).toMatch(/Existing tests have changed.*\nwaits +for you: a branch protection rule.*\n\[m\]erge/);
  expect([code, listApproved()]).toEqual([0, [number]]);
});

describe('a check of the previous commit', () => {
  const passed = (name: string, workflow: number) =>
    ({ name, workflow, run: workflow, conclusion: 'success', log: '' }) as const;
  const [unit, lint] = [passed('unit', 1), passed('lint', 2)];

  /** The first commit had both checks. Returns what the command prints some minutes after the second push. */
  async function approveAfter(
    minutes: number,
    checksOfHead: readonly (typeof unit)[],
    onMain?: Record<string, string>,
  ) {
    const { head, branch } = publish(1);
    if (onMain) push('main', onMain);
    setup.github.discussion().check(head, [unit, lint]);
    setup.github.discussion().check(push(branch, { 'a.txt': 'more' }), checksOfHead);
    // The fake dates a push when it first sees the push.
    setup.github.pulls();
    vi.setSystemTime(Date.now() + minutes * 60_000);
    onTestFinished(() => void vi.useRealTimers());
    return (await merge(['1'], ['m'])).text;
  }

  test('is a wait while it may still start', async () => {
    const text = await approveAfter(1, [unit]);
    expect(text).toMatch(/not started: `lint`.*The merge waits for CI/s);
    expect(text).not.toContain('second approval');
  });

  test('is a warning that needs a second approval once it is overdue', async () => {
    const text = await approveAfter(6, [unit]);
    expect(text.match(/`lint`|^CI +incomplete$/gm)).toEqual([expect.stringContaining('incomplete'), '`lint`']);
    expect(text).toMatch(/`lint` ran on an earlier commit.*second approval.*\[m\]erge.*run `peer merge 4` again/s);
  });

  test('stays a wait if it is required, because no approval accepts its absence', async () => {
    setup.github.requireCheck('lint');
    const text = await approveAfter(6, [unit]);
    expect(text).toMatch(/not started: `lint`.*The merge waits .* a result from lint/s);
    expect(text).not.toContain('second approval');
  });

  test('is not expected on a commit with a conflict, on which CI may not start', async () => {
    const text = await approveAfter(6, [], { 'a.txt': 'theirs' });
    expect(text).toContain('Approved PR #4');
    expect(text).not.toContain('`lint`');
  });

  test('is not mentioned if it has passed again', async () => {
    const text = await approveAfter(6, [unit, lint]);
    expect(text).toMatch(/^CI +passed$/m);
    expect(text).not.toContain('`lint`');
  });
});

test.each<[string, (pull: ReturnType<typeof publish>) => unknown]>([
  ['CI fails', ({ head }) => setup.github.discussion().check(head, [{ name: 'test', log: '', conclusion: 'failure' }])],
  ['a request for a change is waiting', ({ number }) => setup.github.comment(number, 'anna', '/peer Rename it.')],
  ['it changes `.peer/checks.yml`', ({ branch }) => push(branch, { '.peer/checks.yml': 'checks: []\n' })],
])('`m` is not offered if %s, although no poll has seen that', async (obstacle, prepare) => {
  prepare(publish(1));
  expect((await merge(['1'], ['q'])).text).toMatch(new RegExp(`cannot approve this here, because ${obstacle}.*\nAsk`));
});

test('names a blocker that no poll has seen, and offers `m`', async () => {
  const { number } = publish(1);
  setup.github.label(number, 'do-not-merge', 'anna');
  expect((await merge(['1'], ['m'])).text).toMatch(/^waits .*`do-not-merge`.*^Approved .*`do-not-merge`/ms);
});

test('shows the warnings and approves if the peer has no login', async () => {
  await serve({ forgeDecision: () => null });
  const { number } = publish(1, { oldTests: OldTestResults.indexOf('fail') });
  expect((await merge(['1'], ['m'])).text.split('Existing tests have changed')).toHaveLength(2);
  expect(listApproved()).toEqual([number]);
});

describe('after a request for a change', () => {
  const listChanges = (text: string) => text.match(/^[+-]\w.*|^.*\[q\]uit\? $/gm);
  const [withKey, withoutKey] = [expect.stringContaining('whole [d]iff'), expect.not.stringContaining('whole')];

  async function requestChange(login: string, words = '/peer Rename it.') {
    const pull = publish(1, {}, { 'a.txt': 'first\n', 'b.txt': 'kept\n' });
    setup.github.pulls();
    // The forge's times have whole seconds.
    await delay(1_100);
    setup.github.comment(pull.number, login, words);
    await delay(1_100);
    push(pull.branch, { 'a.txt': 'second\n' });
    return pull;
  }

  test('shows only that change, and the whole diff after one key', async () => {
    await requestChange('mesh-bot');
    const { text } = await merge(['1'], ['d', 'q']);
    expect(listChanges(text)).toEqual(['-first', '+second', withKey, '-a', '+second', '+kept', withoutKey]);
  });

  test('leaves out what came from the base branch', async () => {
    const { branch } = await requestChange('mesh-bot');
    push('main', { 'c.txt': 'theirs\n' });
    git(clone, 'checkout', '--quiet', branch);
    git(clone, '-c', 'user.name=A', '-c', 'user.email=a@example.org', 'merge', '--quiet', '--no-edit', 'main');
    git(clone, 'push', '--quiet', 'origin', branch);
    expect(listChanges((await merge(['1'], ['q'])).text)).toEqual(['-first', '+second', withKey]);
  });

  test.each([
    ['by somebody else', 'anna', undefined],
    ['that is a bare retry', 'mesh-bot', '/peer retry'],
  ])('%s, shows the whole diff', async (_, by, words) => {
    await requestChange(by, words);
    expect(listChanges((await merge(['1'], ['q'])).text)).toEqual(['-a', '+second', '+kept', withoutKey]);
  });
});

test('a second key accepts the news', async () => {
  const { number } = publish(1);
  const { code } = await merge(['1'], [() => setup.github.comment(number, 'anna', 'Go on.'), 'm']);
  expect([code, listApproved()]).toEqual([0, [number]]);
});

test('approves a commit after a request that a finished agent has received, until the request is edited', async () => {
  const { number, branch, result } = publish(1);
  const id = setup.github.comment(number, 'anna', '/peer Rename it.');
  const commit = push(branch, { 'a.txt': 'renamed' });
  const source = { type: 'pull' as const, number, url: 'u', branch, why: 'reviews' as const, threads: [] };
  const conversation = { outline: [{ id: `comment-${id}`, digest: digestOf('Rename it.'), length: 0 }] };
  const requires = { specialties: [], reason: '', explicit: false, conversation };
  const key = pullKey(name, number, { kind: 'review', id: `${id}` });
  addResult({ key, source, requires }, { ...result, commit }, Date.now() + 5_000);
  expect((await merge([`1@${commit}`])).code).toBe(0);
  setup.github.editComment(id, '/peer Delete it.');
  expect((await merge([`1@${commit}`])).text).toContain('anna has commented');
});

test('says how to merge a branch that has no pull request', async () => {
  const result = { branch: 'peer/fix', commit: 'f'.repeat(40) as CommitId, pullRequest: null, verified: true };
  addResult(
    { repository: { type: 'path', path: '/home/ann/my shop', host: hostIdSchema.parse('a'.repeat(32)) } },
    result,
  );
  expect((await merge([], [])).text).toMatch(
    /^To merge "Fix it", run `git -C '\/home\/ann\/my shop' merge peer\/fix`. To read the change, run `peer diff \w{8}`.$/,
  );
});

test("a cancelled approval and a stranger's comment are no obstacle", async () => {
  const { number, id } = publish(1);
  setup.github.comment(number, 'anna', '/peer merge');
  setup.github.comment(number, 'anna', 'LGTM');
  setup.github.comment(number, 'stranger', 'Wait.');
  expect([(await merge([id])).code, listApproved()]).toEqual([0, [number]]);
});

test('completes the results that are in review', async () => {
  publish(1);
  const waiting = makeView('Waits', {}, { key: issueKey(name, 2) });
  service.views.set(waiting.task.id, waiting);
  await world.run(['__complete', 'merge', '']);
  expect(world.stdout.join('\n').match(/^\d+(?=\t)/gm)).toEqual(['1']);
});

test('neither the API nor the skill offers a merge', async () => {
  expect(Object.values(routes).filter(({ path }) => /merge|approv/.test(path))).toEqual([]);
  await world.run(['skill']);
  expect(world.stdout.join()).not.toContain('peer merge');
});

test('the diff starts with the source, and its escape sequences stay text', async () => {
  publish(
    1,
    {},
    { 'CHANGELOG.md': '- x\n', 'a-lock.json': '{}\n', 'b.test.js': 't\n', 'src/[z].js': '\x1b]0;evil()\x07\x1b[2J\n' },
  );
  const { text } = await merge(['1'], ['q'], { NO_COLOR: undefined });
  expect(text.match(/(?<=^\+\+\+ b\/).*/gm)).toEqual(['src/[z].js', 'b.test.js', 'CHANGELOG.md', 'a-lock.json']);
  expect(text).toContain('+<U+001B>]0;evil()<U+0007><U+001B>[2J');
  expect(text).not.toContain('\x1b');
});

test('a diff that is too large has the small files first, and names the rest before the question', async () => {
  const kilobytes = (count: number): string => `${'x'.repeat(999)}\n`.repeat(count);
  publish(1, {}, { 'big.js': kilobytes(1_100), 'c.js': 'x'.repeat(101_000), 'd.js': kilobytes(99), 'e.md': 'e\n' });
  const { code, text } = await merge(['1'], []);
  expect(text.match(/(?<=^\+\+\+ b\/).*/gm)).toEqual(['d.js', 'e.md', 'big.js']);
  expect(text).toContain('not shown:\n  big.js\n  c.js\n');
  expect(text.split('\n').slice(-2)).toEqual([
    expect.stringMatching(/too large.*big.js, c.js/),
    expect.stringContaining('[m]erge'),
  ]);
  expect(code).toBe(130);
});

test('shows the last answer to the agent above the diff', async () => {
  publish(1);
  const replies = ['Round down.', 'No, round up.\x1b[2J'].map((text) => ({ question: 'Up or down?', text }));
  const ofBot = { question: '', text: 'Rename it.', by: 'the pull request' };
  await serve({ request: () => ({ prompt: null, replies: [...replies, ofBot] }) });
  const { text } = await merge(['1'], ['q']);
  expect(text).toMatch(/typed for the agent:\n\| No, round up\..*\+issue 1/s);
  expect(text).not.toContain('\x1b');
});

test('shows the start of the issue above the diff', async () => {
  publish(1);
  const { text } = await merge(['1'], ['q']);
  expect(text).toMatch(/Issue #1: Issue 1\n\| It adds up wrongly.*\| …\n.*\+issue 1/s);
  expect(text).not.toMatch(/A template|The end/);
});

test('does not approve twice, because that would cost the place in line', async () => {
  const { number, id } = publish(1);
  setup.github.pulls();
  // The forge's times have whole seconds.
  await delay(1_100);
  await merge([id]);
  expect((await merge(['1'], ['q'])).text).toMatch(/already approved\.\nAsk for a \[c\]hange/);
  expect([(await merge([id])).code, setup.github.comments(number).length]).toEqual([0, 1]);
});

test.each([
  ['is shown with the newest comments', false],
  ['is dropped after a push', true],
])('the diff that has loaded during a question %s', async (_, isPushed) => {
  const [, second] = [publish(1), publish(2)];
  const loads = vi.spyOn(diffs, 'computeDiff');
  onTestFinished(() => loads.mockRestore());
  const meanwhile = async (): Promise<void> => {
    await waitFor(
      'the second diff',
      () => loads.mock.calls.length === 2,
      () => loads.mock.calls.length,
    );
    setup.github.comment(second.number, 'anna', 'Wait.');
    if (isPushed) push(second.branch, { 'a.txt': 'newer\n' });
  };
  const { text } = await merge([], [meanwhile, 'q']);
  expect(text).toMatch(isPushed ? /\+newer.*\| Wait/s : /\+issue 2.*\| Wait/s);
  expect(loads).toHaveBeenCalledTimes(isPushed ? 3 : 2);
});

test.each([
  ['does not count', 'success', [4]],
  ['counts if an earlier commit of the pull request has broken it', 'failure', []],
] as const)('a check that fails on the base branch too %s', async (_, earlier, approved) => {
  const report = (commit: string, conclusion: 'success' | 'failure') =>
    setup.github.discussion().check(commit, [{ name: 'test', step: 'Run', log: 'no', conclusion }]);
  report(git(clone, 'rev-parse', 'origin/main'), 'success');
  const { number, branch, head, result } = publish(1);
  report(head, earlier);
  report(push('main', { 'b.txt': 'broken' }), 'failure');
  git(clone, 'checkout', '--quiet', branch);
  git(clone, '-c', 'user.name=A', '-c', 'user.email=a@example.org', 'merge', '--quiet', '--no-edit', 'main');
  git(clone, 'push', '--quiet', 'origin', branch);
  const merged = git(clone, 'rev-parse', 'HEAD') as CommitId;
  report(merged, 'failure');
  const source = { type: 'pull' as const, number, url: 'u', branch, why: 'conflict' as const, threads: [] };
  const key = pullKey(name, number, { kind: 'conflict', id: head });
  addResult({ key, source }, { ...result, commit: merged }, Date.now() + 5_000);
  const { text } = await merge(['1'], ['m']);
  expect(text.includes('failed on `main` too')).toBe(approved.length > 0);
  expect(listApproved()).toEqual(approved);
});

test('a merged pull request is no refusal, unless another commit was named', async () => {
  const [first, second] = [publish(1), publish(2)];
  setup.github.mergePull(first.number);
  expect(await merge([first.id, second.id])).toMatchObject({
    code: 0,
    text: expect.stringMatching(/PR #\d+ is already merged\..*1 approved, 1 already merged\./s),
  });
  expect(await merge(['1@abcdef0'])).toMatchObject({ code: 1 });
});
