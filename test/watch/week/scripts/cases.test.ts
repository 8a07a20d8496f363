// @module-tag slow
// @module-tag promise (a label becomes a merged pull request)

/** Stories that random weeks have found, and that few seeds tell. All rules are checked at the end of each. */
import { expect, test } from 'vitest';
import { type Fate, sleep } from '../agents.ts';
import type { StoredPull } from '../forge.ts';
import type { WeekWorld } from '../world.ts';
import { changeAnswers } from './faults.ts';
import { playScript, type Script, until } from './script.ts';

const saidOn = ({ forge }: WeekWorld, place: number): string =>
  forge
    .commentsOn(place)
    .map(({ body }) => body)
    .join('\n');

const countAgents = ({ decisions }: WeekWorld): number => decisions.filter(({ kind }) => kind === 'task').length;

/** Anna labels #1, and its agent opens #2. */
async function publish(world: WeekWorld, fate: Fate = 'passed'): Promise<StoredPull> {
  world.fates.push(fate);
  world.person.file();
  await world.settle();
  return world.forge.pulls.get(2) as StoredPull;
}

/** Anna asks for a change, and its agent ends like this. */
async function followUp(world: WeekWorld, fate: Fate): Promise<void> {
  world.fates.push(fate);
  world.person.request(2);
  await world.settle();
}

/** An agent works for 48 s, and takes no notes in the 9 s that follow. */
async function untilAgentStopsListening(world: WeekWorld): Promise<void> {
  const count = countAgents(world);
  await until(world, () => countAgents(world) > count);
  await world.pass(50_000);
}

test('a request gets an answer if its task ends during the poll that brings it', async () => {
  let isSlow = false;
  const slowly = changeAnswers(async (answer, method) => {
    if (isSlow && method === 'hasWriteAccess') await sleep(20_000);
    return answer;
  });
  const script: Script = async (world) => {
    world.fates.push('quits');
    world.person.file();
    await world.pass(15_000);
    world.switchOffPoller();
    world.person.request(1);
    await world.pass(1_000);
    // A new poller asks three times who may write, and the agent quits meanwhile.
    isSlow = true;
    await world.handPollingTo('beta');
    await world.settle();
    isSlow = false;
    expect(world.heard.has('wish1') || saidOn(world, 1).includes('issuecomment-')).toBe(true);
  };
  await playScript(script, {}, slowly);
});

test('a comment is not lost behind an answer on the page that continues a deleted pull request', () =>
  playScript(async (world) => {
    const pull = await publish(world);
    world.switchOffPoller();
    world.person.end(pull, 'deletes');
    await world.pass(5_000);
    world.person.request(1);
    await world.pass(5_000);
    void world.person.answerOnPage(1);
    await world.pass(5_000);
    await world.handPollingTo('alpha');
    await world.settle();
    expect(world.heard.has('wish1') || saidOn(world, 1).includes('issuecomment-')).toBe(true);
  }));

test('a request is not lost in a task whose pull request was deleted', () =>
  playScript(async (world) => {
    const pull = await publish(world);
    void world.person.answerOnPage(1);
    await world.pass(11_000);
    world.person.end(pull, 'deletes');
    await world.pass(2_000);
    world.person.request(1);
    await world.settle();
    expect(world.heard.has('wish2') || saidOn(world, 1).includes('issuecomment-')).toBe(true);
  }));

test('an answered question no longer holds the merge', () =>
  playScript(async (world) => {
    const pull = await publish(world);
    await followUp(world, 'asks');
    void world.person.answerOnPage(1);
    await world.settle();
    world.person.review(pull, 'approved');
    await world.settle();
    expect(pull.state).toBe('merged');
  }));

test('words from the page that come too late for the agent hold the merge', () =>
  playScript(async (world) => {
    const pull = await publish(world);
    world.fates.push('declines');
    world.person.request(2);
    await untilAgentStopsListening(world);
    world.person.review(pull, 'approved');
    await world.pass(2_000);
    void world.person.answerOnPage(1);
    await world.settle();
    expect(world.heard.has('wish2') || pull.state === 'open').toBe(true);
  }));

test.each([
  ['a comment', ({ person }: WeekWorld) => person.request(2)],
  ['a review', ({ person }: WeekWorld, pull: StoredPull) => person.review(pull, 'changes-requested', 'Please add')],
])('a held draft that a person has repaired becomes ready, after an agent has only answered %s', async (_name, ask) => {
  await playScript(async (world) => {
    const pull = await publish(world, 'failed');
    expect(pull.isDraft).toBe(true);
    world.person.push(pull, 'passed');
    world.fates.push('declines');
    ask(world, pull);
    await world.settle();
    expect([pull.isDraft, [...world.heard]]).toEqual([false, ['wish1']]);
  });
});

test('work is ready, fails a recheck, and is ready again', () =>
  playScript(async (world) => {
    const pull = await publish(world);
    const verdicts = [pull.head.verdict];
    for (const isBroken of [true, false]) {
      world.person.pushToMain(isBroken);
      await world.pass(60_000);
      world.person.say(2, '/peer');
      await world.settle();
      verdicts.push(pull.head.verdict);
    }
    expect([verdicts, pull.isDraft]).toEqual([['passed', 'failed', 'passed'], false]);
  }));

test('all pollers agree on a plain answer that comes while the work is stopped', () =>
  playScript(async (world) => {
    await publish(world);
    world.person.stop(1);
    await world.settle();
    world.fates.push('asks');
    void world.person.answerOnPage(1);
    await world.settle();
    world.person.remark(1, 'The second one.');
    await world.settle();
    expect(world.forge.openPulls().map(({ number }) => number)).toEqual([2]);
  }));

test('a repair that proves nothing leaves the draft, and no notification calls it ready', async () => {
  const { story } = await playScript(async (world) => {
    const pull = await publish(world, 'failed');
    await followUp(world, 'not-run');
    expect(pull.isDraft).toBe(true);
  });
  expect(story.filter((line) => /notifies: .*is ready/.test(line))).toEqual([]);
});

test('a stop withdraws a request that no agent has read', () =>
  playScript(async (world) => {
    world.person.file();
    await world.pass(15_000);
    world.person.request(1);
    await world.pass(10_000);
    world.person.stop(1);
    await world.settle();
    expect([countAgents(world), world.heard.size, world.forge.pulls.size]).toEqual([1, 0, 0]);
  }));

test('removing the label of an approved plan stops nothing', () =>
  playScript(async (world) => {
    world.person.file('peer:plan');
    await world.settle();
    world.person.request(1, 'approval');
    await world.settle();
    world.person.toggleLabel(1, 'peer:plan');
    await world.settle();
    world.person.approveAll();
    await world.settle();
    expect(world.forge.pulls.get(2)?.state).toBe('merged');
  }));

test('an old stop does not cancel a retry from a terminal, although the forge’s clock is ahead', async () => {
  const script: Script = async (world) => {
    world.fates.push('quits');
    world.person.file();
    await world.settle();
    world.person.stop(1);
    await world.settle();
    await world.person.retryById(1);
    await world.settle();
    expect(world.forge.pulls.size).toBe(1);
  };
  await playScript(script, { skewMs: 120_000 });
});
