import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { TypedText } from '../../../src/cli/context.ts';
import { run } from '../../../src/cli/main.ts';
import { jsonOutputSchemas } from '../../../src/cli/output/json-output.ts';
import { choices } from '../../../src/cli/prompts/choose.ts';
import { ControlClient } from '../../../src/peer/control/client.ts';
import { initialState } from '../../../src/protocol/state.ts';
import { asks, fails, InboxPeer } from './peer.ts';

let peer: InboxPeer;
beforeEach(async () => {
  peer = new InboxPeer();
  await peer.serve();
});
afterEach(() => peer[Symbol.asyncDispose]());

/** A key or a text. A function runs while the question is open, and returns one of them. */
type Input = string | (() => string | Promise<string>);

/** Without `inputs`, there is no terminal. A typed text is added to what the prompt starts with. */
async function inbox(inputs?: readonly Input[], args = ['inbox']) {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(text);
  const pending = [...(inputs ?? [])];
  const next = async (input = pending.shift()) => (typeof input === 'function' ? input() : input);
  const askKey = async (question: string, keys: readonly string[]): Promise<string | null> => {
    print(question);
    const key = await next();
    return keys.find((one) => one === key) ?? null;
  };
  const askText = async (start: string): Promise<TypedText> => ({ text: start + (await next()), end: 'send' });
  const context = peer.world.context({ PATH: process.env.PATH, GIT_PAGER: 'cat' });
  const code = await run(args, {
    ...context,
    ...(inputs && { isTerminal: true, askKey, askText }),
    out: print,
    err: print,
  });
  return { code, text: lines.join('\n') };
}

const stuck = { lastActions: [{ text: 'Bash npm test', count: 300 }] };

test('questions come before failures, and each key sends what its command sends', async () => {
  peer.add(1, fails, stuck, 5);
  const question = peer.add(2, asks('Which green?'));
  peer.add(3, fails);
  peer.add(4, fails);
  peer.add(5, fails);
  const { code, text } = await inbox(['a', 'Lime.', 'h', 'Use pnpm.', 'r', 'x', 's']);
  expect(text).toMatch(
    /^Waiting for you: 1 question and 4 failures\.\n\n\[1\/5\] Question in acme\/widgets#2: Issue 2\n/,
  );
  expect(text).toMatch(/\| Paint the door\.\nThe agent asks:\n\| Which green\?/);
  expect(text).toMatch(
    /cause +the agent was not done after 300 turns\nactions +`Bash npm test` \(300 times\)\ncost +\$1\.50 of \$5\.00\nbudget +The agent may spend up to \$5\.00 more\.\n\[r\]etry/,
  );
  expect(text).toMatch(/1 answered, 2 retried, 1 dismissed, 1 skipped\.$/);
  expect(peer.replies).toEqual([
    { allowWorkflows: false, answer: 'Lime.', askedBy: question.task.id },
    { allowWorkflows: false, words: 'Use pnpm.', askedBy: null },
    { allowWorkflows: false, askedBy: null },
  ]);
  expect(peer.service.commands).toMatchObject([{ type: 'resolve', resolution: { state: 'dismissed' } }]);
  expect([code, readdirSync(join(peer.world.home, 'unsent'))]).toEqual([0, []]);
});

test('no letter has two meanings, and the help explains only the keys of the item', async () => {
  const keys = Object.values(choices).map(({ key }) => key);
  expect(new Set(keys).size).toBe(keys.length);
  peer.add(1, asks('Which green?'));
  const { text } = await inbox(['?', 'o', 'q']);
  expect(text.match(/(?<=^ {2})\S(?= {2})/gm)).toEqual([...'axdso?q']);
  expect(text).toContain('https://forge.test/issues/1');
});

test('a new question is shown instead of being answered, and the typed text stays', async () => {
  peer.add(1, asks('Which green?'));
  const meanwhile = (): string => {
    peer.add(1, asks('Which door?'));
    return 'Lime';
  };
  const { text } = await inbox(['a', meanwhile, 'a', ', the front door.']);
  expect(text).toMatch(/Nothing was sent.*\| Which door\?.*Your earlier text:\n\| Lime\n/s);
  expect(peer.replies).toMatchObject([{ answer: 'Lime, the front door.' }]);
});

test.each(['r', 'x'])('the key %s does nothing to a failure that somebody has retried meanwhile', async (key) => {
  peer.add(1, fails);
  const { text } = await inbox([() => peer.add(1) && key]);
  expect(text).toMatch(/Nothing was sent.*Settled meanwhile, and now: working/s);
  expect([peer.replies, peer.service.commands]).toEqual([[], []]);
});

test('the end names an item that has arrived meanwhile, but not a skipped one', async () => {
  peer.add(1, fails);
  const { text } = await inbox([() => peer.add(2, asks('Which green?')) && 's']);
  expect(text).toMatch(/New meanwhile: 1 question\. To go on, run `peer inbox` again\.$/);
});

test('an item that was settled before its turn asks nothing', async () => {
  peer.add(1, fails);
  peer.add(2, fails);
  expect((await inbox([() => peer.add(2) && 's'])).text).toMatch(/1 skipped, 1 settled meanwhile\.$/);
});

test('a text outlives a stopped peer and the command, and is sent once', async () => {
  peer.add(1, asks('Which green?'));
  const first = await inbox(['a', () => peer.world.stopPeer().then(() => 'Lime.'), 'q']);
  expect(first.text).toMatch(/no peer is running here.*\nYour text is kept.*\n\[a\]nswer/);
  await peer.serve();
  await inbox(['a', '']);
  expect(peer.replies).toMatchObject([{ answer: 'Lime.' }]);
});

test.each([
  ['refused', { type: 'refused', reason: 'the mesh is full' }],
  ['overtaken by another one', { type: 'existing', task: 'f'.repeat(64), ended: false }],
  ['not stored yet', { type: 'pending', task: 'f'.repeat(64), stored: 1, electors: 3 }],
])('the text of a reply that is %s is kept', async (_, reply) => {
  peer.add(1, asks('Which green?'));
  await peer.serve({ retry: () => reply });
  expect((await inbox(['a', 'Lime.', 'q'])).text).not.toContain('Answered.');
  expect((await inbox(['q'])).text).toContain('Your earlier text:\n| Lime.');
});

test('a retry without a hint keeps the hint that was not sent', async () => {
  peer.add(1, fails);
  await peer.serve({ retry: () => ({ type: 'refused', reason: 'the mesh is full' }) });
  await inbox(['h', 'Use pnpm.', 'q']);
  await peer.serve();
  expect((await inbox(['r'])).text).toContain('Retried.');
  expect(readdirSync(join(peer.world.home, 'unsent'))).toHaveLength(1);
});

test('a text that cannot be saved is still sent', async () => {
  peer.add(1, asks('Which green?'));
  mkdirSync(peer.world.home, { recursive: true });
  writeFileSync(join(peer.world.home, 'unsent'), 'a file in place of the folder');
  expect((await inbox(['a', 'Lime.'])).text).toMatch(/could not be saved.*Answered\./s);
});

test('an empty text sends nothing, and an issue that cannot be read holds nothing up', async () => {
  peer.add(1, asks('Which green?'));
  await peer.serve({ forgeIssue: () => Promise.reject(new Error('no token')) });
  const { code, text } = await inbox(['a', '']);
  expect(text).toContain('could not read the issue. To open it, press o.\nThe agent asks:');
  expect([code, peer.replies]).toEqual([130, []]);
});

test("an agent's escape sequences stay text", async () => {
  const sequence = '\x1b]0;evil()\x07\x1b[2J';
  peer.add(1, asks(`Which${sequence} green?`));
  peer.add(2, { ...fails, reason: sequence } as typeof fails, { lastActions: [{ text: sequence, count: 1 }] });
  const [walked, listed] = [await inbox(['s', 's']), await inbox()];
  expect(walked.text).toContain('| Which<U+001B>]0;evil()<U+0007><U+001B>[2J green?');
  expect(walked.text + listed.text).not.toMatch(/[^\P{Cc}\n]/u);
});

test('without a terminal, and as JSON, it lists each item with its command', async () => {
  peer.add(1, fails);
  peer.add(2, asks('Which green?'));
  peer.add(3, fails, { onlyWorkflows: true });
  peer.add(4);
  expect((await inbox()).text).toMatch(
    /^acme\/widgets#2: Issue 2\n {2}asks: Which green\?\n {2}To answer, run `peer answer 2 TEXT`\.\n\n.*`peer retry 1`.*`peer retry 3 --allow-workflows`\.$/s,
  );
  const { items } = jsonOutputSchemas.inbox.parse(JSON.parse((await inbox([], ['inbox', '--json'])).text));
  expect(items.map(({ type, command }) => [type, command])).toEqual([
    ['question', 'peer answer 2 TEXT'],
    ['failure', 'peer retry 1'],
    ['other', 'peer task 3'],
  ]);
  expect((await inbox([], ['inbox', '--json', '--repo', 'acme/other'])).text).toBe('{"items":[]}');
});

test('what no key can settle is shown with its command, and asks nothing', async () => {
  const stalled = { type: 'unreachable', unreachable: 2, electors: 3 } as const;
  peer.service.change({ ...peer.add(1), state: initialState, stalled });
  const { code, text } = await inbox([]);
  expect(text).toMatch(/have no key here.*2 of the 3 PCs.*`peer adopt 1`/s);
  expect(code).toBe(0);
});

test('with nothing to do, it says so, and what is still running', async () => {
  expect((await inbox([])).text).toBe('Nothing needs you, and nothing is running.');
  peer.add(1);
  expect((await inbox([])).text).toMatch(
    /^Nothing needs you\. This work goes on:\n\nWorking 1\n\w{8} +#1 Issue 1 +beta/,
  );
});

test('`peer merge` and `peer status` lead to it', async () => {
  peer.add(1, fails);
  peer.add(2, asks('Which green?'));
  expect((await inbox([], ['merge'])).text).toBe(
    'Nothing to review.\nStill waiting for you: 1 question and 1 failure. To go on, run `peer inbox`.',
  );
  expect((await inbox(undefined, ['status'])).text).toContain('run `peer inbox`');
});

test('each of 200 items costs no more requests than each of 20', async () => {
  const calls = vi.spyOn(ControlClient.prototype, 'call');
  onTestFinished(() => calls.mockRestore());
  const countRequestsPerItem = async (count: number): Promise<number> => {
    peer.service.views.clear();
    for (let issue = 1; issue <= count; issue += 1) peer.add(issue, fails);
    calls.mockClear();
    expect((await inbox(Array(count).fill('r'))).text).toContain(`${count} retried.`);
    // The reply to such a request grows with the number of items. There is one at the start, and one at the end.
    expect(calls.mock.calls.filter(([route]) => route === 'status' || route === 'tasks')).toHaveLength(2);
    return calls.mock.calls.length / count;
  };
  const few = await countRequestsPerItem(20);
  expect(await countRequestsPerItem(200)).toBeLessThanOrEqual(few);
});
