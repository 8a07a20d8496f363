import type { RepositoryName } from '../../forge/names.ts';
import { taskJson } from '../../peer/control/json.ts';
import type { Reply, TaskView } from '../../peer/core/step/io.ts';
import { findRoundLinks } from '../../peer/core/tasks/rounds.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import { orderOf, toOrder } from '../../protocol/parts/orders.ts';
import { draftOf } from '../../protocol/record.ts';
import { endTimeOf, isTerminal } from '../../protocol/state.ts';
import { draftSchema } from '../../protocol/task/draft.ts';
import { excerptOf } from '../../protocol/task/excerpt.ts';
import { type Trigger, withPlan } from '../../protocol/task/source.ts';
import type { Note } from '../../protocol/values/attempt/notes.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { Priority } from '../../protocol/values/names.ts';
import { issueKey, parseIssueKey } from '../../protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../protocol/watch.ts';
import { piecesOfWork, type Work } from '../../view/work.ts';
import { withQuote } from '../../watch/conversation/notes.ts';
import { issueNumberOf } from '../../watch/conversation/reread.ts';
import type { WatchedRepository } from '../../watch/intake/mesh.ts';
import { priorityOfLabels } from '../../watch/intake/priority-labels.ts';
import type { OpenOrder, PartsMesh, PreparedTask } from '../../watch/parts/mesh.ts';
import { findLatestTask } from '../../watch/tasks/known-task.ts';
import { findChosenPriority } from '../../watch/tasks/priority.ts';
import { buildDraft, contentFromIssue, type SubmissionContext } from '../requests/draft.ts';
import type { TaskLookup } from './renamed-view.ts';

/** Connects the issues that are built in parts to the tasks of the mesh. */
export class PartsTasks implements PartsMesh {
  readonly #service: PeerService;
  readonly #origin: SubmissionContext;
  readonly #lookup: () => TaskLookup;
  readonly #log: Log;

  constructor(service: PeerService, origin: SubmissionContext, lookup: () => TaskLookup, log: Log) {
    this.#log = log;
    this.#service = service;
    this.#origin = origin;
    this.#lookup = lookup;
  }

  listParents(repository: RepositoryName): readonly number[] {
    const parents = this.#tasksOf(repository).flatMap(({ task: { body }, resolution }) => {
      if (resolution !== null || body.source.type !== 'issue') return [];
      return body.order === undefined ? (body.part?.parent ?? []) : body.source.number;
    });
    return [...new Set(parents)];
  }

  listOrders(repository: RepositoryName): readonly OpenOrder[] {
    return this.#tasksOf(repository).flatMap(({ task: { id, body }, state, leader, stalled }) => {
      const { source, round, title, prompt: text, createdAt } = body;
      // Until a leader has spoken, the state may not have arrived yet, and the order may be long over.
      const isKnown = leader !== null || stalled?.type === 'declined';
      const order = isTerminal(state) || !isKnown ? null : orderOf(body, state);
      if (order === null || source.type !== 'issue') return [];
      // An order from the page or a terminal inherits the trigger of an earlier round.
      const earlier = this.#lookup()
        .rounds(body.key)
        .filter((other) => other.round < round);
      const trigger = earlier.every(({ endedAt }) => (endedAt ?? 0) < (source.trigger?.at ?? 0))
        ? source.trigger
        : null;
      const people = { by: trigger?.by ?? null, pc: this.nameOf(body.submitter), asker: source.trigger?.by ?? null };
      return { ...order, ...people, task: id, round, parent: source.number, title, text, at: trigger?.at ?? createdAt };
    });
  }

  listWork(repository: RepositoryName): ReadonlyMap<number, readonly Work[]> {
    const lookup = this.#lookup();
    const tasks = this.#tasksOf(repository).map((view) => {
      const { round, key } = view.task.body;
      return taskJson({ ...view, progress: null }, findRoundLinks(round, lookup.rounds(key)));
    });
    return Map.groupBy(piecesOfWork(tasks), ({ origin }) => parseIssueKey(origin.key)?.number ?? 0);
  }

  async start(watch: Watch, task: PreparedTask, trigger: Trigger, knownTasks: readonly TaskId[]): Promise<void> {
    const draft = await this.#buildDraft(watch, task, trigger);
    const isNew = ({ task: { id, body }, state: { phase } }: TaskView): boolean =>
      body.key === draft.key && !knownTasks.includes(id) && !(phase.name === 'cancelled' && phase.duplicateOf !== null);
    // Another poller may have started it, and it may even have ended, while this one read the forge.
    if (!this.#tasksOf(watch).some(isNew)) await this.#service.sendCommand({ type: 'submit', draft, again: true });
  }

  /** For a person's trigger, which without `again` starts a round only if it is newer than the last one. */
  async submit(repository: WatchedRepository, task: PreparedTask, trigger: Trigger, again: boolean): Promise<Reply> {
    const draft = await this.#buildDraft(repository, task, trigger);
    return this.#service.sendCommand({ type: 'submit', draft, again });
  }

  async cancel(task: TaskId, reason: string): Promise<void> {
    await this.#service.sendCommand({ type: 'cancel', task, reason: reason.slice(0, Limits.reason) });
  }

  async tell(id: TaskId, note: Note, heading: string): Promise<void> {
    const view = this.#lookup().task(id);
    if (view === null || view.state.notes?.some(({ key }) => key === note.key)) return;
    const { prompt, source, part } = view.task.body;
    if (prompt.includes(heading) || (source.type === 'pull' && source.origin?.includes(heading))) return;
    const parent = part?.parent ?? issueNumberOf(view.task.body);
    const isLongComment = note.by !== null && parent !== undefined && note.text.length > Limits.answer;
    const fitted = isLongComment
      ? withQuote(note, note.key, parent, note.text)
      : { ...note, text: excerptOf(note.text) };
    await this.#service.sendCommand({ type: 'note', task: id, note: fitted });
  }

  async markSeen(repository: RepositoryName, parent: number, trigger: Trigger): Promise<void> {
    const view = this.#service.view();
    const upToDate = view.peers().flatMap(({ advert }) => (advert.parts ? [advert.version] : []));
    // A PC that is off may be an older one.
    const hasOlder =
      view.peers().some(({ advert }) => !advert.parts) ||
      view.versions().some(([, version]) => !upToDate.includes(version));
    const latest = findLatestTask(this.#lookup(), issueKey(repository, parent));
    const { plan } = (latest && orderOf(latest.task.body, latest.state)) ?? {};
    if (!hasOlder || latest === null || plan === undefined) return;
    if ((endTimeOf(latest.task.body, latest.state) ?? Infinity) >= trigger.at) return;
    await this.#service.sendCommand({
      type: 'submit',
      draft: toOrder(draftOf(latest.task), 'seen', plan),
      again: true,
    });
  }

  warn({ owner, name }: RepositoryName, parent: number, problem: string): void {
    this.#log('warn', 'watch', { reason: `the parts of ${owner}/${name}#${parent} wait: ${problem}` });
  }

  nameOf(peer: string | null): string {
    return new Map<string | null, string>(this.#service.view().names()).get(peer) ?? 'another PC';
  }

  async #buildDraft(
    { budgetUsd, base }: WatchedRepository,
    { issue, role, specialties, ownText }: PreparedTask,
    trigger: Trigger,
  ) {
    const priority = priorityOfLabels(issue.labels) ?? this.#findParentPriority(issue.repository, role) ?? 'normal';
    const flags = { priority, ...(budgetUsd !== null && { budgetUsd }), ...(base && { base }) } as const;
    const content = contentFromIssue(this.#origin, issue);
    const labels = specialties.length > 0 ? specialties.map((name) => `specialty:${name}`) : content.labels;
    // The keywords of the other parts must not choose the specialist.
    const { source, ...draft } = await buildDraft(this.#origin, flags, { ...content, labels, prompt: ownText });
    const approved = { ...withPlan(source, 'approved'), trigger };
    return draftSchema.parse({ ...draft, ...role, prompt: content.prompt, source: approved });
  }

  /** The mesh opens the issue of a part without the labels of its parent. */
  #findParentPriority(repository: RepositoryName, { part }: PreparedTask['role']): Priority | null {
    return part === undefined ? null : findChosenPriority(this.#lookup(), issueKey(repository, part.parent));
  }

  #tasksOf(repository: RepositoryName): readonly TaskView[] {
    const key = watchKeyOf(repository);
    return this.#lookup()
      .tasks()
      .filter(({ task: { body } }) => body.repository.type === 'github' && watchKeyOf(body.repository) === key);
  }
}
