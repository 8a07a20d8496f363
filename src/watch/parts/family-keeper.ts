import { MeshComments } from '../../forge/comments.ts';
import { isFinalRefusal, nullIfRefused } from '../../forge/errors.ts';
import { visibleTitle } from '../../forge/text/issue-text.ts';
import { findingsMarkerPrefix, onceMarker } from '../../forge/text/marker.ts';
import type { IssueReport } from '../../protocol/messages.ts';
import { type Part, parseParts } from '../../protocol/parts/sections.ts';
import { reasonFor } from '../../protocol/stored/ends.ts';
import { defaultTiming } from '../../protocol/timing.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../protocol/watching/watch.ts';
import { isEnded } from '../../view/text/task-text.ts';
import type { Mesh } from '../mesh/mesh.ts';
import { isFull } from '../mesh/mesh-tasks.ts';
import { alsoUnderFormerNames } from '../mesh/renamed.ts';
import {
  editText,
  formatAnswer,
  formatList,
  formatPartIssue,
  formatQuestion,
  formatRefusedIssue,
  formatResume,
  stopText,
} from './comment-text.ts';
import {
  type Decision,
  decideParts,
  hasLivePull,
  isRival,
  isStopped,
  listGivenUp,
  type PartsAction,
} from './decide.ts';
import type { OpenOrder, PartsTasks } from './parts-tasks.ts';
import { type ReadDeps, type ReadFamily, readFamily } from './read-family.ts';
import { type Entry, entryMarker, fitText, formatEntry, formatRecord, recordIdOf, recordMarker } from './record.ts';
import { headingOf, listWords, prepareTask } from './task-text.ts';

export interface KeeperDeps extends ReadDeps {
  readonly mesh: Mesh;
  readonly partsTasks: PartsTasks;
  readonly now: () => WallMs;
  watch(): Watch;
}

/** A stop or a resume, from the forge or from an order. */
export interface Steering extends Pick<Entry, 'key' | 'at'> {
  readonly type: 'stop' | 'resume';
  /** Only a bare `/peer` gives parts up. */
  readonly isBare: boolean;
  readonly words?: string;
}

/** Creating the issues, starting them and showing that take three passes. */
const maxPasses = 4;

/** Makes the forge and the mesh match the record of one parent. All async methods throw ForgeError. */
export class FamilyKeeper {
  readonly #deps: KeeperDeps;
  readonly #number: number;
  readonly #comments: MeshComments;
  readonly #created: number[] = [];
  #isPrivate = false;
  /** As it was last read. Null if the issue has no record. */
  family: ReadFamily | null = null;

  constructor(deps: KeeperDeps, number: number) {
    this.#deps = deps;
    this.#number = number;
    this.#comments = new MeshComments(deps.forge, deps.isTrusted);
  }

  async read(): Promise<ReadFamily | null> {
    const { forge, watch } = this.#deps;
    const { defaultBranch, isPrivate } = await forge.host.fetchInfo();
    this.#isPrivate = isPrivate;
    const work = this.#deps.partsTasks.listWork(forge.name);
    const [number, base] = [this.#number, watch().base ?? defaultBranch];
    const workOf = (issue: number) => work.get(issue) ?? [];
    const family = await readFamily(this.#deps, { number, base, restriction: watch(), workOf, created: this.#created });
    const wasDeleted = family === null && this.family !== null;
    // Without its record, as when the parent is deleted, nothing is approved any more. What runs is stopped.
    this.family = wasDeleted ? withoutParent(this.family as ReadFamily, workOf) : family;
    const claimedIssues = this.findClaimedIssues();
    if (this.family !== null && claimedIssues !== undefined) this.family = { ...this.family, claimedIssues };
    return this.family;
  }

  findClaimedIssues(): ReadFamily['claimedIssues'] {
    const { forge, mesh, now } = this.#deps;
    if (this.family === null || !mesh.otherSide.exists()) return undefined;
    // The tasks and claims of an older plan may be pruned, so their absence proves nothing.
    if (now() - this.family.record.at >= defaultTiming.endedTaskRetentionMs) return undefined;
    const isClaimed = (issue: number): boolean => mesh.otherSide.findWorker(forge.name, [issue]) !== null;
    const parts = this.family.parts.flatMap(({ issue }) => issue?.number ?? []).filter(isClaimed);
    return { parts, hasParent: isClaimed(this.#number) };
  }

  /** Writes an order into the record, and ends it. */
  async takeOrder(order: OpenOrder): Promise<void> {
    const { task, at, words } = order;
    const family = await this.read();
    const refusal =
      order.order === 'approve' ? await this.#writeRecord(order, family) : family === null ? noRecordReason : null;
    if (family !== null && (order.order === 'stop' || order.order === 'resume')) {
      const latestAt = family.entries.at(-1)?.at ?? 0;
      const command = { type: order.order, key: task.slice(0, 16), at: wallMs(Math.max(at, latestAt)) };
      await this.obey(family, { ...command, isBare: words === '', words });
    }
    await this.#deps.partsTasks.cancel(task, refusal ?? reasonFor('order-recorded'));
  }

  /** Returns why no parts are made, or null. */
  async #writeRecord(order: OpenOrder, earlier: ReadFamily | null): Promise<string | null> {
    const { forge } = this.#deps;
    const { round, plan, words, title, at, by, pc, asker } = order;
    const id = recordIdOf(round, plan);
    if (earlier?.record.id === id) return null;
    if (earlier !== null && decideParts(earlier).phase === 'running')
      return 'the parts of an earlier plan are at work: stop them first';
    const steps = (this.#deps.partsTasks.listWork(forge.name).get(this.#number) ?? []).flatMap((work) => work.steps);
    const tasks = steps.filter((step) => step.key === steps[0]?.key);
    if (tasks.some((task) => isRival(order, task) && (!isEnded(task) || hasLivePull(task))))
      return 'another PC has started the whole plan';
    const record = {
      id,
      at,
      approver: by,
      ...(by === null && this.#isPrivate && { pc }),
      asker,
      title,
      plan,
      words,
      text: fitText(order.text, plan, words),
      parts: parseParts(plan).parts,
      progress: { parts: [] },
    };
    const body = formatRecord(record, '**issue-mesh** is opening an issue for each part.');
    const write = this.#comments.ensure(this.#number, { marker: recordMarker(id), body, isFinal: true });
    return findRefusal(write);
  }

  /** Writes a command into the record, unless that has a later one. */
  async obey(family: ReadFamily, { isBare, words = '', ...entry }: Steering): Promise<void> {
    const commands = family.entries.filter(({ type }) => type !== 'ask');
    if (commands.some(({ key, at }) => key === entry.key || at > entry.at)) return;
    if (entry.type === 'stop') return this.#writeEntry(family, entry, stopText);
    if (!isBare && words === '' && !isStopped(commands)) return;
    const without = isBare ? [...listGivenUp(family, entry.at)] : [];
    const details = { ...(without.length > 0 && { without }), ...(words !== '' && { words }) };
    await this.#writeEntry(family, { ...entry, ...details }, formatResume(without, words));
  }

  /** Acts until nothing is left to do, and then shows the result on the parent and on every PC. */
  async reconcile(): Promise<void> {
    const tried = new Set<string>();
    for (let pass = 1; ; pass += 1) {
      const family = await this.read();
      if (family === null) return;
      const decision = decideParts(family);
      const actions = decision.actions.filter((action) => !tried.has(keyOf(action)));
      if (actions.length === 0 || pass > maxPasses) return this.#show(family, decision);
      for (const action of actions) {
        tried.add(keyOf(action));
        await this.#perform(family, decision, action);
      }
    }
  }

  async #perform(family: ReadFamily, decision: Decision, action: PartsAction): Promise<void> {
    const { forge, now } = this.#deps;
    switch (action.type) {
      case 'create':
        return this.#create(family, action.part);
      case 'link':
        return void (await nullIfRefused(Promise.resolve(forge.tracker.addSubIssue?.(this.#number, action.issue))));
      case 'close':
        return void (await nullIfRefused(forge.tracker.closeIssue(action.issue, action.reason)));
      case 'cancel':
        return this.#deps.partsTasks.cancel(action.task, action.reason);
      case 'start':
        return this.#start(family, decision, action.part.number);
      case 'start-last':
        return this.#start(family, decision, null);
      case 'ask': {
        const entry = { type: 'ask', key: action.key, at: now() } as const;
        return this.#writeEntry(family, entry, formatQuestion(family, action.part));
      }
      case 'explain-edit': {
        const marker = onceMarker('part edited');
        const comment = { marker, body: `${marker}\n${editText}`, isFinal: true };
        return void (await nullIfRefused(this.#comments.ensure(action.issue, comment)));
      }
      case 'finish': {
        const marker = `${findingsMarkerPrefix}${action.task.id} -->`;
        const body = `${marker}\n${formatAnswer(family.record, action.task)}`;
        await this.#comments.ensure(this.#number, { marker, body, isFinal: true });
        return void (await nullIfRefused(forge.tracker.closeIssue(this.#number, 'completed')));
      }
    }
  }

  async #create(family: ReadFamily, part: Part): Promise<void> {
    const { forge, now } = this.#deps;
    const [title, body] = [visibleTitle(part.title, Limits.title), formatPartIssue(family.record, this.#number, part)];
    const refusal = await findRefusal(
      forge.tracker.createIssue(title, body).then((issue) => this.#created.push(issue.number)),
    );
    if (refusal === null) return;
    const entry = { type: 'ask', key: `refused-${part.number}`, at: now() } as const;
    await this.#writeEntry(family, entry, formatRefusedIssue(family.record, part, refusal));
  }

  /** Starts the part with this number, or else the last agent. */
  async #start(family: ReadFamily, decision: Decision, number: number | null): Promise<void> {
    const { mesh, watch } = this.#deps;
    const part = family.parts.find((one) => one.number === number) ?? null;
    const issue = part === null ? family.parent : part.found;
    if (issue === null || isFull(mesh)) return;
    const { task, trigger } = await prepareTask(this.#deps, family, decision, issue, part);
    const knownTasks = (part?.work.flatMap(({ steps }) => steps) ?? family.tasks).map(({ id }) => id);
    await this.#deps.partsTasks.start(watch(), task, trigger, knownTasks);
  }

  async #writeEntry({ record, parent }: ReadFamily, entry: Entry, text: string): Promise<void> {
    const comment = { marker: entryMarker(record.id, entry.key), body: formatEntry(record.id, entry, text) };
    if (parent !== null) await this.#comments.ensure(this.#number, { ...comment, isFinal: true });
  }

  async #show(family: ReadFamily, decision: Decision): Promise<void> {
    const { forge, mesh, now } = this.#deps;
    const { phase, states, progress } = decision;
    const steps = family.parts.flatMap(({ work }) => work.flatMap((piece) => piece.steps));
    for (const step of steps.filter((one) => !isEnded(one) && !isRecheck(one)))
      for (const note of listWords(family))
        await this.#deps.partsTasks.tell(step.id, note, headingOf(this.#number, note));
    const status: IssueReport = {
      type: 'parts',
      repository: watchKeyOf(forge.name),
      parent: this.#number,
      state: !family.isOpen || phase === 'ended' ? 'closed' : phase === 'stopped' ? 'stopped' : 'running',
      parts: states.map((state, index) => ({ issue: progress.parts[index]?.issue ?? null, state })),
      at: now(),
    };
    for (const report of alsoUnderFormerNames(mesh.view(), [status])) await mesh.send({ type: 'report', report });
    if (family.parent === null || family.record.progress.isEnded) return;
    // Each side knows only its own agents, so the two would overwrite each other's list in turn.
    const isShared = family.claimedIssues?.hasParent || (family.claimedIssues?.parts.length ?? 0) > 0;
    if (isShared && JSON.stringify(progress) === JSON.stringify(family.record.progress)) return;
    const record = { ...family.record, progress };
    const list = formatList(family, decision, this.#isPrivate ? (peer) => this.#deps.partsTasks.nameOf(peer) : null);
    const body = formatRecord(record, list);
    await this.#comments.ensure(this.#number, { marker: recordMarker(record.id), body }, family.copies);
    this.family = { ...family, record, copies: family.copies.slice(0, 1).map((copy) => ({ ...copy, body })) };
  }
}

const noRecordReason = 'the issue has no record of its parts any more: start it again';

const withoutParent = (family: ReadFamily, workOf: (issue: number) => ReadFamily['parts'][number]['work']) => ({
  ...family,
  parent: null,
  isOpen: false,
  parts: family.parts.map((part) => ({ ...part, work: part.issue === null ? [] : workOf(part.issue.number) })),
});

const keyOf = (action: PartsAction): string =>
  JSON.stringify({ ...action, ...('part' in action && { part: action.part.number }) });

/** Returns why the forge has refused a write, or null if it has taken it. */
const findRefusal = (write: Promise<unknown>): Promise<string | null> =>
  write.then(
    () => null,
    (error) => (isFinalRefusal(error) ? error.message : Promise.reject(error)),
  );
