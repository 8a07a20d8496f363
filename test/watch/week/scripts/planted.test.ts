// @module-tag slow
// @module-tag promise (a label becomes a merged pull request)

/** Each rule can fail. The faults for the rules about commands lie at the poller's two seams, the forge and the mesh. */
import { expect, onTestFinished, test, vi } from 'vitest';
import * as comments from '../../../../src/forge/comments.ts';
import type { Command } from '../../../../src/peer/core/step/io.ts';
import { draftOf } from '../../../../src/protocol/record.ts';
import * as droppedRequests from '../../../../src/watch/follow-up/plan/dropped-requests.ts';
import * as ci from '../../../../src/watch/follow-up/plan/merge/ci.ts';
import * as mergeComments from '../../../../src/watch/follow-up/plan/merge/comments.ts';
import * as line from '../../../../src/watch/follow-up/plan/merge-line/arrange.ts';
import * as posts from '../../../../src/watch/follow-up/plan/posts.ts';
import * as recheck from '../../../../src/watch/follow-up/plan/recheck.ts';
import { anna, mallory, type StoredPull } from '../forge.ts';
import type { Tampering } from '../world.ts';
import { answering, changeAnswers, changeRecords, forgetsStops, hidesStops, overlookResults } from './faults.ts';
import { playScript, runScript, type Script, until } from './script.ts';

const startsAfresh: Tampering = {
  service: ({ sendCommand, view }) => ({
    sendCommand: async (command: Command) => {
      const [first, second] = view().tasks();
      if (command.type === 'submit' && first && !second)
        await sendCommand({ type: 'submit', draft: draftOf(first.task), again: true });
      return sendCommand(command);
    },
  }),
};

const skipsPlans: Tampering = {
  service: ({ sendCommand }) => ({
    sendCommand: (command: Command) => {
      if (command.type !== 'submit' || command.draft.source.type !== 'issue') return sendCommand(command);
      const { plan: _, ...source } = command.draft.source;
      return sendCommand({ ...command, draft: { ...command.draft, source } });
    },
  }),
};

/** Anna labels #1, and acts once its pull request is open. Each step has its time. */
const afterPull =
  (...steps: readonly ((world: Parameters<Script>[0], pull: StoredPull) => unknown)[]): Script =>
  async (world) => {
    world.person.file();
    await world.settle();
    for (const step of steps) {
      step(world, world.forge.pulls.get(2) as StoredPull);
      await world.settle();
    }
  };

const stop = afterPull(({ person }) => person.stop(1));

test.each<readonly [rule: number, fault: string, tampering: Tampering, script: Script]>([
  [4, 'a comment on the issue starts new work', startsAfresh, afterPull(({ person }) => person.request(1))],
  [
    6,
    'a stop is overlooked',
    hidesStops,
    afterPull(
      ({ person }) => person.stop(1),
      ({ person }, pull) => person.review(pull, 'approved'),
    ),
  ],
  [15, 'a stop gets no answer', hidesStops, stop],
  [
    15,
    'a label is overlooked',
    changeRecords((record) => (record.type === 'labeled' ? null : record)),
    async ({ person }) => void person.file(),
  ],
  [16, 'a stop lives only in memory', forgetsStops, stop],
  [
    17,
    'everybody may write',
    changeAnswers((answer, method) => method === 'hasWriteAccess' || answer),
    async ({ forge, others }) => others.say(forge.openIssue(anna), mallory, '/peer'),
  ],
  [
    18,
    'nothing blocks',
    changeAnswers((answer, method) => (method === 'listBlockers' ? [] : answer)),
    async ({ forge, person }) => void person.file('peer', forge.openIssue(anna)),
  ],
  [19, 'the plan is skipped', skipsPlans, async ({ person }) => void person.file('peer:plan')],
])('a planted fault breaks rule %i: %s', async (rule, _fault, tampering, script) => {
  const sound = await runScript(script);
  expect([...sound.violations, ...sound.gaps]).toEqual([]);
  const { violations, gaps } = await runScript(script, {}, tampering);
  expect([...violations, ...gaps]).toContainEqual(expect.stringMatching(`^rule ${rule}:`));
});

const failing =
  (script: Script): Script =>
  (world) => {
    world.fates.push('failed');
    return script(world);
  };

const approve = afterPull(({ person }, pull) => person.review(pull, 'approved'));

const approveWhileLintRuns: Script = async (world) => {
  world.person.file();
  await until(world, () => world.forge.pulls.get(2)?.head.lint?.state === 'running');
  world.person.approveAll();
};

type Plant = () => { mockRestore: () => void };

test.each<readonly [rule: number, fault: string, plant: Plant, script: Script]>([
  [1, 'a failing commit is not held', overlookResults, failing(approve)],
  [
    2,
    'a merge drops requests in silence',
    () => vi.spyOn(droppedRequests, 'describeDroppedRequests').mockReturnValue(null),
    afterPull(({ person }, pull) => [person.commentOnLine(pull), person.end(pull, 'merges')]),
  ],
  [
    3,
    'the description keeps its first verdict',
    () => vi.spyOn(comments, 'ensureSection').mockResolvedValue(),
    afterPull(({ person }) => person.request(2)),
  ],
  [
    5,
    'a PC does not recognize the comments of the mesh',
    () => vi.spyOn(comments.MeshComments.prototype, 'filter').mockResolvedValue([]),
    afterPull(({ person }) => person.say(1, '/peer')),
  ],
  [
    6,
    'a verdict never gets old',
    () => vi.spyOn(recheck, 'isVerdictCurrent').mockReturnValue(true),
    afterPull(({ person }) => [person.pushToMain(false), person.approveAll()]),
  ],
  [
    7,
    'a pull request never gives up its turn',
    () => vi.spyOn(line, 'arrangeMergeLine').mockReturnValue(new Map([[2, { hasTurn: true }]])),
    afterPull(
      ({ person }) => person.file(),
      ({ person, forge }) => [person.pushToMain(false), person.review(forge.pulls.get(4) as StoredPull, 'approved')],
    ),
  ],
  [
    8,
    'nothing is checked again',
    () => vi.spyOn(recheck, 'planRecheck').mockReturnValue(null),
    failing(afterPull(({ person }, pull) => person.push(pull, 'passed'))),
  ],
  [
    9,
    'words after a yes are overheard',
    () => vi.spyOn(posts, 'listWriterPosts').mockReturnValue([]),
    afterPull(({ person }, pull) => [person.review(pull, 'approved'), setTimeout(() => person.remark(2), 2_000)]),
  ],
  [
    9,
    'only required checks count',
    () => vi.spyOn(ci, 'judgeCi').mockImplementation(answering({ blocker: null, warnings: [], isPending: false })),
    approveWhileLintRuns,
  ],
  [
    10,
    'a yes is held in silence',
    () => vi.spyOn(mergeComments, 'planReasonComment').mockImplementation(answering(null)),
    afterPull(({ person }, pull) => person.sayMerge(pull)),
  ],
  [
    11,
    'every old verdict is renewed',
    () => {
      const { planRecheck } = recheck;
      return vi.spyOn(recheck, 'planRecheck').mockImplementation((input) => planRecheck(input, true, true));
    },
    afterPull(
      ({ person }) => person.pushToMain(false),
      ({ person }) => person.pushToMain(false),
    ),
  ],
])('a fault in the follower breaks rule %i: %s', async (rule, _fault, plant, script) => {
  const settings = { hasLint: script === approveWhileLintRuns };
  await playScript(script, settings);
  const spy = plant();
  onTestFinished(() => spy.mockRestore());
  expect((await runScript(script, settings)).violations).toContainEqual(expect.stringMatching(`^rule ${rule}:`));
});
