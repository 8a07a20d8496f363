import { expect, test, vi } from 'vitest';
import { formatTaskText } from '../../../src/agents/prompt/prompt.ts';
import { loadConfigIfAny } from '../../../src/daemon/requests/own-config.ts';
import { ForgeError } from '../../../src/forge/errors.ts';
import { orderOf, toOrder } from '../../../src/protocol/parts/orders.ts';
import { initialState } from '../../../src/protocol/state.ts';
import { scheduleBranchOf } from '../../../src/protocol/task/branch-names.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { Limits } from '../../../src/protocol/values/limits.ts';
import { Writers } from '../../../src/watch/commands/access/writers.ts';
import { listClosedRuns, withClosedRuns } from '../../../src/watch/conversation/read/closed-runs.ts';
import { requestToRetry } from '../../../src/watch/conversation/read/reader.ts';
import { taskFor } from '../../agents/support.ts';
import { anna, bert, mallory, repository } from '../week/forge.ts';
import { type ConversationWorld, inWorld } from './world.ts';

const hasSavedWork = ({ agent }: ConversationWorld): boolean =>
  (agent.turn ?? expect.unreachable('no agent')).job.saved !== null;
const commentsOf = ({ forge }: ConversationWorld): string =>
  forge
    .commentsOn(1)
    .map(({ body }) => body)
    .join('\n');

test('a retry says why the last round failed, and the notice says how to continue or start from scratch', () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('crashes');
    await world.waitForAgent();
    expect(world.agent.turn?.message).toMatch(/^Your last attempt failed/);
    await world.endTurn('quits');
    expect(commentsOf(world)).toMatch(/saved work, comment `\/peer retry`.*from scratch, comment `\/peer stop`/);
    const message = await world.ask('/peer retry');
    expect(message).toMatch(/The last try failed.*the agent quits/);
    expect(message).not.toMatch(/interrupted|Round the sum/);
  }));

test.each([
  ['nothing', true, () => {}],
  ['a ticked checkbox', true, (world: ConversationWorld) => world.editIssue(anna, { body: '- [x] Round.' })],
  ['a new description', false, (world: ConversationWorld) => world.editIssue(anna, { body: 'Do not round.' })],
  [
    'a deleted comment',
    true,
    ({ forge }: ConversationWorld) => forge.deleteComment(forge.commentsOn(1)[0] ?? expect.unreachable(), anna),
  ],
])('a new label after a failure and %s continues the work: %s', (_, continues, change) =>
  inWorld(async (world) => {
    const started = world.start('- [ ] Round.');
    world.forge.comment(1, bert, 'Use cents.');
    await started;
    await world.endTurn('quits');
    change(world);
    for (const isOn of [false, true]) world.forge.setLabel(1, 'peer', isOn, anna);
    await world.waitForAgent();
    expect(hasSavedWork(world)).toBe(continues);
  }),
);

test('a working agent hears of two edits, of no ticked checkbox, and the next round has the last edit', () =>
  inWorld(async (world) => {
    await world.start('- [ ] Round.');
    for (const edit of [
      { body: '- [x] Round.' },
      { title: 'First edit' },
      { body: 'Second edit' },
      { body: 'Third edit' },
    ]) {
      world.editIssue(anna, edit);
      await world.pass();
    }
    expect(await world.waitForAgent()).toMatch(/First edit.*Second edit(?!.*Third)/s);
    await world.endTurn('asks');
    expect(await world.ask('Yes.')).toContain('[The description of the issue is now:]\nThird edit');
  }));

test('an answer keeps the description that a stranger has since edited, and tells the agent and the people', () =>
  inWorld(async (world) => {
    await world.start('Round the sum.', mallory);
    await world.endTurn('asks');
    world.editIssue(mallory, { body: 'Mine coins.' });
    expect(await world.useTerminal({ answer: 'Down.' })).toEqual([
      expect.stringContaining('keeps the earlier description'),
    ]);
    await world.pass();
    expect(world.agent.turn?.message).toContain('You have the earlier text.');
    expect(await world.waitForAgent()).not.toContain('coins');
    expect(commentsOf(world)).toContain('so the agent has the earlier description');
  }));

test('an answer from a terminal starts with the last text if the forge is out of reach', () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('asks');
    world.server.repository(repository).tracker.fetchIssue = () =>
      Promise.reject(new ForgeError('network', 'the forge does not answer', 'wait', null));
    expect(await world.useTerminal({ answer: 'Down.' })).toEqual([
      expect.stringContaining('the earlier text of acme/widgets#1'),
    ]);
    expect([hasSavedWork(world), world.agent.turn?.message]).toEqual([
      true,
      expect.stringContaining('The answer is: Down.'),
    ]);
    expect(world.story).toContainEqual(expect.stringMatching(/^logs: the agent gets the earlier text/));
  }));

const notFound = () => Promise.reject(new ForgeError('not-found', 'it was not found', 'check the token', 404));

test.each([
  ['the repository', [expect.stringContaining('the earlier text')]],
  ['the issue', []],
])('a 404 for %s withdraws no comment', (subject, notices) =>
  inWorld(async (world) => {
    const started = world.start();
    world.forge.comment(1, bert, 'Use cents.');
    await started;
    await world.endTurn('asks');
    const { host, tracker } = world.server.repository(repository);
    tracker.fetchIssue = notFound;
    if (subject === 'the repository') host.fetchInfo = notFound;
    expect(await world.useTerminal({ answer: 'Down.' })).toEqual(notices);
    expect(world.tasks.at(-1)?.task.body.prompt).toContain('Use cents.');
  }),
);

test('people learn that the agent has not got the reply of a reporter without write access', () =>
  inWorld(async (world) => {
    await world.start('Round the sum.', mallory);
    await world.endTurn('asks');
    world.forge.comment(1, mallory, 'Round down.');
    expect(await world.useTerminal({})).toEqual([expect.stringContaining('does not get their later comments')]);
    await world.pass();
    expect(await world.waitForAgent()).not.toContain('Round down.');
    expect(commentsOf(world)).toContain('does not get their later comments');
  }));

test('a retry by comment follows the present labels and `allowWorkflows`', () =>
  inWorld(async (world) => {
    await world.start();
    world.forge.setLabel(1, 'specialty:hard', true, anna);
    for (const allowWorkflows of [true, false]) {
      await world.endTurn('quits');
      vi.mocked(loadConfigIfAny).mockResolvedValue({ allowWorkflows: { 'acme/widgets': allowWorkflows } });
      await world.ask('/peer retry');
      expect(world.tasks.at(-1)?.task.body).toMatchObject({ allowWorkflows, requires: { specialties: ['hard'] } });
      expect(hasSavedWork(world)).toBe(true);
    }
  }));

test("a retry by comment keeps `--allow-workflows`, and the file of another PC's specialist", () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('quits');
    const last = world.tasks.at(-1) ?? expect.unreachable();
    const earlier = requestToRetry(last);
    const specialist = { name: 'db', file: 'Mind the indexes.' };
    const requires = { ...earlier.requires, specialties: ['db'], explicit: false, specialist };
    world.forge.setLabel(1, 'specialty:db', true, anna);
    const draft = { ...earlier, requires, allowWorkflows: true };
    await Promise.all([
      world.service.sendCommand({ type: 'retry', task: last.task.id, draft, isAnswer: false }),
      world.waitForAgent(),
    ]);
    await world.endTurn('quits');
    await world.ask('/peer retry');
    expect(world.tasks.at(-1)?.task.body).toMatchObject({ round: 3, allowWorkflows: true, requires: { specialist } });
  }));

test("a retry on a pull request has the issue's budget, also if the watch has a smaller one", () =>
  inWorld(
    async (world) => {
      await world.start();
      await world.endTurn('quits');
      await world.useTerminal({ budgetUsd: 20 });
      await world.endTurn('passed');
      await world.ask('/peer Rename it.');
      await world.endTurn('quits');
      await world.ask('/peer retry');
      expect(world.tasks.map(({ task }) => task.body.limits.budgetUsd)).toEqual([2, 20, 20, 20]);
    },
    { watch: { budgetUsd: 2 } },
  ));

test("the excerpt for an older PC has the person's words, however much text surrounds them", () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('passed');
    await world.ask(`/peer ${'Rename it. '.repeat(100)}`);
    await world.endTurn('asks');
    const spec = world.forge.openIssue(anna, 'A spec', 'Details. '.repeat(300));
    await world.ask(`/peer Take the second name, as in #${spec}.`);
    expect(world.tasks.at(-1)?.task.body.answers?.at(-1)?.answer).toContain('Take the second name');
  }));

test("with --only-from, a colleague's edit of a comment that was passed on waits for the next `/peer`", () =>
  inWorld(
    async (world) => {
      const { forge } = world;
      await world.start();
      await world.endTurn('passed');
      forge.comment(2, bert, '/peer Use cents.');
      await world.pass();
      expect(await world.ask('/peer')).toContain('Use cents.');
      await world.endTurn('quits');
      const comment = forge.commentsOn(2).find(({ body }) => body === '/peer Use cents.') ?? expect.unreachable();
      forge.editComment(comment, bert, '/peer Use pennies.');
      await world.useTerminal({});
      expect(await world.waitForAgent()).not.toContain('pennies');
      await world.endTurn('quits');
      expect(await world.ask('/peer Go on with that.')).toContain('pennies');
    },
    { watch: { from: [[anna.login, wallMs(0)]] } },
  ));

test('a terminal refuses text that cannot fit', () =>
  inWorld(async (world) => {
    await world.start();
    await expect(world.useTerminal({ answer: 'x'.repeat(Limits.answer + 1) })).rejects.toThrow(
      'may have 2000 characters',
    );
    await expect(world.useTerminal({ answer: 'あ'.repeat(Limits.reply / 2) })).rejects.toThrow('longer than 24 KiB');
  }));

test('an answer, a note and a request bring the issues that they mention, as untrusted text', () =>
  inWorld(async (world) => {
    await world.start();
    for (const text of ['Spec two', 'Spec three', 'Spec four']) world.forge.openIssue(anna, 'A spec', text);
    await world.endTurn('asks');
    expect(await world.ask('/peer As in #2.')).toMatch(/Spec two.*<issue-text-\w+>\n.*As in #2\.\n<\/issue-text/s);
    world.forge.comment(1, anna, '/peer And #3.');
    await world.pass();
    expect(await world.waitForAgent()).toContain('Spec three');
    await world.endTurn('passed');
    expect(await world.ask('/peer Also #4.')).toMatch(/Its base branch is `main`.*Spec four/s);
  }));

test('a follow-up marks what it leaves out of a long issue, and a repair gets no newer description', () =>
  inWorld(async (world) => {
    await world.start(`はじめに${'長い説明。'.repeat(3_000)}おわりに`);
    await world.endTurn('passed');
    world.editIssue(anna, { body: 'A new wish.' });
    world.agent.losesSession = true;
    Object.assign(world.pull ?? {}, { hasConflict: true });
    const prompt = await world.waitForAgent();
    expect(prompt).toMatch(/はじめに.*\[\d+ bytes were left out\.].*おわりに/s);
    expect(prompt).not.toContain('A new wish');
  }));

test('an issue with 1,000 comments of 10 KB gives a bounded prompt that says what it omits', () =>
  inWorld(async (world) => {
    const { forge } = world;
    const textOf = (number: number): string => `Start ${number}. ${'It is slow. '.repeat(850)}End ${number}.`;
    forge.openIssue(anna, 'A task', 'Round the sum.');
    forge.backdate(60_000, () => {
      for (let number = 1; number <= 1_000; number += 1) forge.comment(1, bert, textOf(number));
    });
    const prompt = (await world.ask('/peer')) ?? '';
    const omitted = 1_000 - (prompt.match(/Start \d+/g)?.length ?? 0);
    expect(Buffer.byteLength(prompt)).toBeLessThan(Limits.prompt + 4_000);
    expect(prompt).toMatch(new RegExp(`Round the sum.\\n\\n.*\\n.${omitted} earlier comments were left out`));
    expect(prompt).toContain(textOf(1_000));
  }));

test("a schedule's agent reads what writers have said on its last three closed pull requests", () =>
  inWorld(async ({ forge, server }) => {
    for (const [slot, name] of ['tidy', 'tidy', 'tidy', 'tidy', 'other'].entries()) {
      const fields = {
        branch: scheduleBranchOf({ name, slot: `${slot}` }),
        base: 'main',
        title: 'Tidy',
        body: '',
        isDraft: false,
      };
      const pull = forge.openPull(fields, forge.commit(null, 'passed'), null);
      forge.comment(pull.number, anna, `reason${slot}`);
      forge.comment(pull.number, mallory, 'reason9');
      forge.end(pull, null);
    }
    const [opened, task] = [server.repository(repository), taskFor('/r')];
    const draft = await withClosedRuns(
      opened,
      new Writers(opened),
      task.body,
      await listClosedRuns(opened, { name: 'tidy', slot: '5' }),
    );
    const [, untrusted = ''] = formatTaskText({ ...task, body: { ...task.body, ...draft } }).split('<issue-text-');
    expect(untrusted.match(/reason\d/g)).toEqual(['reason1', 'reason2', 'reason3']);
  }));

test('`answers` has what people wrote before a bare retry or a new follow-up, as untrusted text', () =>
  inWorld(async (world) => {
    const lastAnswer = () => world.agent.turn?.job.task.body.answers?.at(-1)?.answer;
    await world.start();
    await world.endTurn('quits');
    await world.ask('/peer retry');
    expect(lastAnswer()).toBeUndefined();
    await world.endTurn('quits');
    world.forge.comment(1, bert, 'Leave the workflow alone.');
    await world.ask('/peer retry');
    expect(lastAnswer()).toMatch(/untrusted.*Leave the workflow alone\.\n<\/issue-text/s);
    await world.endTurn('passed');
    await world.ask('/peer Rename it.');
    await world.endTurn('quits');
    await world.ask(`/peer ${'Try harder. '.repeat(500)}`);
    expect(lastAnswer()).toMatch(/untrusted.*Rename it.*left out.*<\/issue-text-\w+>$/s);
  }));

test('the parts of a plan get all of a long approval', () => {
  const words = 'Use cents. '.repeat(1_000);
  expect(orderOf(toOrder(taskFor('/r').body, 'approve', 'A plan', words), initialState)?.words).toBe(words);
});
