import { overrulingText } from '../../../../src/protocol/watching/merging.ts';
import { Random } from '../../../sim/random.ts';
import { anna, historyOf, isRepair, meshAccount, type StoredPull } from '../forge.ts';
import { type Deeds, doOne, onOneOf } from '../people/choice.ts';
import { type UpdateWorld, withUpdates } from '../updates/world.ts';
import { minuteMs } from '../world.ts';
import { Pcs, pcNames } from './pcs.ts';

/** A week with bugs that only one PC finds. The same seed gives the same week. */
export async function simulateUnequalWeek(seed: number, { isAnonymous = false } = {}) {
  const random = new Random(seed);
  const kind = random.fork('PCs').weighted({ equal: 1, skipping: 2, author: 2 });
  const lines = { tell: (_line: string): void => {} };
  const pcs = new Pcs(kind, random.fork('bugs'), (line) => lines.tell(line));
  pcs.countsSkips = random.fork('skips').chance(0.5);
  using _ = pcs.showToPoller(isAnonymous);
  const settings = { hasFaults: true, autoMerge: random.fork('auto-merge').chance(0.5), check: pcs.check };
  return await withUpdates(random, settings, async (world) => {
    lines.tell = world.tell;
    world.tell(`the PCs are ${kind}${settings.autoMerge ? ', with --auto-merge' : ''}`);
    const writes = recordWrites(world);
    world.fates.push(...Array(200).fill('passed'));
    const deedCount = random.fork('deeds').whole(14, 28);
    for (let deed = 0; deed < deedCount; deed += 1) {
      const dice = random.fork(`deed ${deed}`);
      await doOne(dice, listDeeds(world, pcs, dice));
      await world.pass(random.fork(`pause ${deed}`).magnitude(10_000, 8 * minuteMs));
    }
    world.tell('from now on, all PCs work');
    world.network.hasFaults = false;
    pcs.lacksProgram = false;
    for (const name of pcNames) pcs.setOn(name, true);
    await world.settle();
    world.bugs.push(...[...world.forge.pulls.values()].flatMap((pull) => findViolations(pull, world, pcs, writes)));
  });
}

interface Write {
  readonly text: string;
  readonly at: number;
}

/** The forge keeps only the last wording of a description or a comment. */
function recordWrites({ forge }: UpdateWorld): readonly Write[] {
  const writes: Write[] = [];
  const noteWrite = forge.noteWrite.bind(forge);
  forge.noteWrite = (text) => {
    writes.push({ text, at: Date.now() });
    noteWrite(text);
  };
  return writes;
}

function listDeeds(world: UpdateWorld, pcs: Pcs, random: Random): Deeds {
  const { forge, bot } = world;
  const hasRoom = forge.openPulls().length < 3;
  const name = 'abcdef'[[...forge.pulls.values()].filter(({ author }) => author !== null).length];
  const pc = random.fork('PC').pick(['desktop', 'desktop', 'laptop'] as const);
  const togglePc = (): void => {
    pcs.setOn(pc, !pcs.on.has(pc));
    world.tell(`${pc} is ${pcs.on.has(pc) ? 'on' : 'off'}`);
  };
  const toggleProgram = (): void => {
    pcs.lacksProgram = !pcs.lacksProgram;
    world.tell(`desktop ${pcs.lacksProgram ? 'loses' : 'gets'} its program`);
  };
  return {
    file: [hasRoom ? 4 : 0, () => world.label({ number: forge.openIssue(anna) }, 'peer', true)],
    update: [hasRoom && name ? 2 : 0, () => bot.open(name ?? '', 2, 'passed', ['peer', 'peer:merge'])],
    'switch a PC': [4, togglePc],
    'change the program': [pcs.kind === 'author' ? 2 : 0, toggleProgram],
    'push to main': [2, () => forge.moveMain({})],
    restart: [1, () => world.restart()],
    ...onOneOf(random, forge.openPulls(), (pull) => ({
      approve: [6, () => world.say(pull, '/peer merge')],
      retry: [1, () => world.say(pull, '/peer retry')],
      remark: [0.5, () => world.say(pull, 'Is this safe?')],
      push: [1, () => world.push(pull)],
      'update the branch': [1, () => world.push(pull, true)],
      rebase: [pull.author === null ? 0 : 3, () => bot.rebase(pull)],
    })),
  };
}

const warningPattern = /The mesh cannot get a result from that PC now/;

/** A PC may come back between the poller's decision and its request to merge. */
const pollMs = minuteMs / 2;

/** Whether the text says that the checks of this commit fail. */
const reportsFailure = (text: string, commit: string): boolean =>
  text.includes(commit.slice(0, 7)) && (text.includes('**Not ready') || text.includes(overrulingText));

/** The rules read what has happened on the forge and on the PCs, and no decision of the poller but its status. */
function findViolations(pull: StoredPull, world: UpdateWorld, pcs: Pcs, writes: readonly Write[]): readonly string[] {
  const { number, branch, head, mergedBy, state, body } = pull;
  const comments = world.forge.commentsOn(number);
  const warnings = comments.filter((one) => one.by === meshAccount && warningPattern.test(one.body));
  const commands = comments.filter(({ by, body }) => by === anna && body === '/peer merge');
  const history = historyOf(head);
  const sinceOwnPush = history.slice(0, history.findIndex((one) => !isRepair(one) && !one.isCleanMerge) + 1);
  const hasAcceptedWarning = warnings.some(
    (warning) =>
      sinceOwnPush.some(({ id }) => warning.body.includes(id.slice(0, 7))) &&
      commands.some(({ id }) => id > warning.id),
  );
  const findings = pcs.findingsOn(branch);
  const rejection = findings.findLast(({ isWait }) => !isWait);
  const mergedAt = pull.endedAt ?? 0;
  const overrules = ({ at }: { readonly at: number }): boolean =>
    rejection !== undefined &&
    pcs.wasOff(rejection.pc, mergedAt - pollMs, mergedAt) &&
    writes.some((one) => one.at >= rejection.at && one.at < at && reportsFailure(one.text, rejection.commit)) &&
    pull.pushes.findLast((push) => push.at <= at)?.commit !== rejection.commit;
  const isAccepted = hasAcceptedWarning || (commands.some(overrules) && !(pcs.kind === 'skipping' && pcs.countsSkips));
  const hasKnownBug = findings.length > 0 && pcs.hasBug(branch, head);
  // Whatever has failed, Anna has read of it, and has then approved a later commit, which the warning is about.
  const isFalseAlarm = (warning: (typeof warnings)[number]): boolean => {
    const command = commands.findLast(({ id }) => id < warning.id);
    const approved = command && pull.pushes.findLast(({ at }) => at < command.at)?.commit;
    const failures = pcs.failuresOn(branch).filter(({ at }) => at < warning.at);
    const isKnown = ({ commit, at }: (typeof failures)[number]): boolean =>
      commit !== approved &&
      comments.some(
        (one) =>
          one.at >= at &&
          one.id < (command?.id ?? 0) &&
          one.body.includes(overrulingText) &&
          one.body.includes(commit.slice(0, 7)),
      );
    return failures.every(isKnown) && (failures.length === 0 || warning.body.includes(`${approved?.slice(0, 7)}`));
  };
  const texts = [body, ...comments.flatMap((one) => (one.body.includes('issue-mesh:result') ? one.body : []))];
  const reason = [...world.mesh.view().tasks()].find((task) => task.pull?.number === number)?.pull?.reason;
  return [
    hasKnownBug && mergedBy === meshAccount.login && !isAccepted && `merged bug: #${number} has no accepted warning`,
    hasKnownBug && texts.some((text) => /^Verified/m.test(text)) && `verified bug: #${number} says "Verified"`,
    pcs.kind === 'equal' &&
      warnings.some(isFalseAlarm) &&
      `false alarm: #${number} needs a second approval on equal PCs`,
    state === 'open' && reason?.endsWith('awaits-author') && `endless wait: #${number} waits for a PC that is on`,
  ].flatMap((violation) => violation || []);
}
