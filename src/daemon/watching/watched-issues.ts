import { originOf } from '../../agents/attempt/prompt.ts';
import { effective, type SpecialistCatalogue } from '../../agents/specialists/catalogue.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { isTransient } from '../../base/retry.ts';
import { followMs } from '../../facts/groups.ts';
import { ForgeError } from '../../github/api/errors.ts';
import type { RepositoryName } from '../../github/api/github.ts';
import type { FollowedRepository, FollowUpDraft, FollowUpTask, OwnPull } from '../../github/follow-up/pull-mesh.ts';
import { visibleText } from '../../github/issue-text.ts';
import { fetchIssue } from '../../github/issues.ts';
import type { WatchedRepository, WatcherMesh } from '../../github/watch/mesh.ts';
import type { IssueRound, TriggerEvent } from '../../github/watch/triggers.ts';
import type { TaskView } from '../../peer/core/step/io.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import {
  type Draft,
  draftOf as draftOfTask,
  draftSchema,
  type Source,
  type Trigger as TriggerRecord,
} from '../../protocol/record.ts';
import { endTimeOf, isTerminal, type TaskState } from '../../protocol/state.ts';
import { type TaskId, type TaskKey, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { addUsd, leftUsd } from '../../protocol/values/money.ts';
import { commentIn, commentKey } from '../../protocol/values/notes.ts';
import { issueIn, issueKey, pullPrefixIn } from '../../protocol/values/task-key.ts';
import { type PullFacts, watchKeyOf } from '../../protocol/watch.ts';
import { draftOf, ofIssue, ofPrompt, type RequestOrigin } from '../requests/draft.ts';
import type { RestingPulls } from './resting-pulls.ts';

/** `isFull`: it can be submitted once other tasks have ended. */
export type SubmitOutcome = { readonly task: TaskId } | { readonly refused: string; readonly isFull?: boolean };

/** Turns issues of watched repositories into tasks. */
export class WatchedIssues implements WatcherMesh {
  readonly #origin: RequestOrigin;
  readonly #service: PeerService;
  readonly #log: Log;
  readonly #resting: RestingPulls | null;
  readonly #specialists: ReadonlyMap<string, unknown>;

  constructor(
    { env }: ProcessContext,
    service: PeerService,
    { specialists }: SpecialistCatalogue,
    log: Log,
    resting: RestingPulls | null = null,
  ) {
    this.#log = log;
    this.#resting = resting;
    // Notes about single issues are dropped, because nobody would read them.
    this.#origin = { env, cwd: '/', note: () => {} };
    this.#service = service;
    this.#specialists = effective(specialists);
  }

  watches(): ReturnType<WatcherMesh['watches']> {
    return this.#service.view().watches();
  }

  async notePolls(keys: Parameters<WatcherMesh['notePolls']>[0]): Promise<void> {
    await this.#service.command({ type: 'polls', keys });
  }

  rounds(key: TaskKey): readonly (IssueRound & { readonly task: TaskId })[] {
    const view = this.#service.view();
    const rounds = view.rounds(key);
    return rounds.map(({ task, round, end, endedAt }) => {
      // A retry has the trigger of the first round, whose time is too early. A person has asked for it, perhaps after
      // somebody had stopped the issue's work.
      const earlier = rounds.filter((other) => other.round < round);
      const lastEnd = wallMs(Math.max(0, ...earlier.map((other) => other.endedAt ?? 0)));
      const known = view.task(task);
      const { source, createdAt = lastEnd } = known?.task.body ?? {};
      const trigger = source?.type === 'issue' ? source.trigger : undefined;
      const pull = end?.name === 'done' ? (end.result.pullRequest?.number ?? null) : null;
      const hasAsked = end?.name === 'failed' && end.question !== undefined;
      const isRetry = trigger === undefined || trigger.at <= lastEnd;
      const askedAt = wallMs(Math.max(lastEnd, isRetry ? createdAt : trigger.at));
      const merged = known?.task.body.base === null ? ('default-branch' as const) : ('named-base' as const);
      // By a clock that is late, it ended before GitHub's event. That would then start the same work again.
      const ended = {
        endedAt: endedAt && wallMs(Math.max(askedAt, endedAt)),
        pull,
        hasAsked,
        ...(known?.pull?.state === 'merged' && { merged }),
      };
      // Nobody looks at a task that was pruned, or tried again.
      if (end?.name !== 'failed' || known === null || rounds.some((other) => other.round > round))
        return { task, askedAt, ...ended };
      const dismissedAt = known.resolution?.at ?? null;
      return { task, askedAt, ...ended, ...(dismissedAt === null ? { needsPerson: true } : { dismissedAt }) };
    });
  }

  isFull(): boolean {
    return this.#service.view().crowded().includes(this.#service.self);
  }

  /** Whether a specialist or a PC of the mesh has this specialty. */
  isSpecialty(name: string): boolean {
    const peers = this.#service.view().peers();
    return this.#specialists.has(name) || peers.some(({ advert }) => advert.specialties.includes(name));
  }

  async start(repository: WatchedRepository, trigger: TriggerEvent): Promise<string | null> {
    try {
      const result = (await this.#answer(repository, trigger)) ?? (await this.submit(repository, trigger));
      return 'refused' in result ? result.refused : null;
    } catch (error) {
      // For example, a stranger has changed the issue since.
      if (error instanceof ForgeError && !isTransient(error)) return error.message;
      throw error;
    }
  }

  /** Submits the issue. @throws ForgeError */
  async submit({ owner, name, budgetUsd, base }: WatchedRepository, asked: TriggerEvent): Promise<SubmitOutcome> {
    const { issue: number, specialties: names } = asked;
    const trigger = recordOf(asked);
    const repository = { owner, name };
    const issue = await fetchIssue(this.#origin.env, repository, number, { trigger });
    if (issue.state === 'closed') return { refused: 'the issue is closed: reopen it first' };
    const flags = {
      priority: 'normal',
      ...(names.length > 0 && { requires: names }),
      ...(budgetUsd !== null && { budgetUsd }),
      ...(base !== undefined && { base }),
    } as const;
    const { source, ...draft } = await draftOf(this.#origin, flags, ofIssue(this.#origin, issue));
    const from = source.type === 'issue' ? { ...source, trigger } : source;
    const reply = await this.#service.command({
      type: 'submit',
      draft: draftSchema.parse({ ...draft, source: from }),
      again: false,
    });
    if (reply.type === 'refused') return { refused: reply.reason, isFull: reply.full === true };
    if (!('task' in reply)) throw new Error(`bug: a submission was answered with ${reply.type}`);
    return { task: reply.task };
  }

  /** Takes the comment as the answer if the issue's agent has asked a question. Otherwise returns null. */
  async #answer(repository: RepositoryName, { issue, text }: TriggerEvent): Promise<SubmitOutcome | null> {
    const view = this.#service.view();
    const latest = view
      .rounds(issueKey(repository, issue))
      .toSorted((a, b) => a.round - b.round)
      .at(-1);
    const answer = wordsIn(text);
    if (latest?.end?.name !== 'failed' || latest.end.question === undefined || answer === '') return null;
    const reply = await this.#service.command({ type: 'retry', task: latest.task, answer });
    // Somebody else has answered, so this comment starts another round.
    return 'task' in reply ? { task: reply.task } : null;
  }

  async say(keyStart: string, { by, at, comment, text }: TriggerEvent): Promise<void> {
    const words = wordsIn(text);
    if (comment === null || words === '') return;
    for (const { task, state } of this.#about(keyStart)) {
      const { key, source } = task.body;
      const isOther = keyStart.endsWith(':')
        ? source.type !== 'pull' || answeredIn(source).includes(comment)
        : key !== keyStart;
      const round = this.rounds(key).find((one) => one.task === task.id);
      if (isOther || isTerminal(state) || round === undefined || round.askedAt >= at) continue;
      const note = { key: commentKey(comment), by: by?.login ?? 'ghost', at, text: words };
      await this.#service.command({ type: 'note', task: task.id, note });
    }
  }

  openIssues(repository: RepositoryName): readonly number[] {
    const key = watchKeyOf(repository);
    const issues = this.#service
      .view()
      .tasks()
      .flatMap(({ task, state }) => {
        const issue = isTerminal(state) ? null : issueIn(task.body.key);
        return issue?.repository === key ? issue.number : [];
      });
    return [...new Set(issues)];
  }

  async stop(key: TaskKey, { event, by, at }: TriggerEvent): Promise<void> {
    const closing = `the issue was closed${by === null ? ', moved or deleted' : ` by ${by.login}`}`;
    const reason = event === 'closed' ? closing : `stopped by ${by?.login} on GitHub`;
    // The clock of this PC may be late.
    const now = wallMs(Math.max(at, Date.now()));
    const resolution = { state: 'dismissed', at: now, by: by?.login ?? null } as const;
    for (const { task, askedAt, endedAt, needsPerson } of this.rounds(key)) {
      if (askedAt > at) continue;
      if (endedAt === null) await this.#service.command({ type: 'cancel', task, reason });
      else if (needsPerson === true) await this.#service.command({ type: 'resolve', task, resolution });
    }
  }

  ownPulls(repository: RepositoryName): readonly OwnPull[] {
    const key = watchKeyOf(repository);
    const pulls = new Map<number, OwnPull>();
    for (const { task, state, pull } of this.#service.view().tasks()) {
      const { body } = task;
      if (state.phase.name !== 'done' || body.repository.type !== 'github' || body.source.type === 'pull') continue;
      const { pullRequest } = state.phase.result;
      if (pullRequest === null || watchKeyOf(body.repository) !== key || isLongAgo(state)) continue;
      const round = this.rounds(body.key).find((one) => one.task === task.id);
      const issue =
        body.source.type === 'issue' && round !== undefined
          ? { number: body.source.number, askedAt: round.askedAt }
          : null;
      const told = pull ?? this.#resting?.get({ repository: key, number: pullRequest.number }) ?? null;
      pulls.set(pullRequest.number, { number: pullRequest.number, task: task.id, issue, heard: heardIn(state), told });
    }
    return [...pulls.values()];
  }

  followUps(prefix: string): readonly FollowUpTask[] {
    return this.#about(prefix).map(({ task: { body }, state }) => ({
      key: body.key,
      hasEnded: isTerminal(state),
      threads: body.source.type === 'pull' ? body.source.threads : [],
      cancelledAt: state.phase.name === 'cancelled' ? endTimeOf(body, state) : null,
      commit: state.phase.name === 'done' ? state.phase.result.commit : null,
      answered:
        state.phase.name === 'done' && body.source.type === 'pull'
          ? [...answeredIn(body.source), ...heardIn(state)]
          : [],
    }));
  }

  async followUp(first: TaskId | null, draft: FollowUpDraft, repository: FollowedRepository): Promise<boolean> {
    const known = first === null ? null : this.#service.view().task(first);
    if (first !== null && known === null) return true;
    const earlier = known === null ? await this.#firstDraft(draft, repository) : draftOfTask(known.task);
    const { budgetUsd } = earlier.limits;
    // The first task and all follow-ups share one budget.
    const tasks = [...(known === null ? [] : [known]), ...this.#about(pullPrefixIn(draft.key))];
    const spentUsd = tasks.reduce((sum, { state }) => addUsd(sum, state.spentUsd), 0);
    const left = budgetUsd === null ? null : leftUsd(budgetUsd, spentUsd);
    if (left === 0) {
      this.warnOfPull(repository, draft.source.number, 'its budget is spent');
      return true;
    }
    const limits = { ...earlier.limits, budgetUsd: left };
    const source = known === null ? draft.source : { ...draft.source, origin: originOf(earlier) };
    const reply = await this.#service.command({
      type: 'submit',
      draft: draftSchema.parse({ ...earlier, ...draft, source, limits }),
      again: false,
    });
    return reply.type !== 'refused';
  }

  /** For somebody else's pull request, to which no task of the mesh belongs. */
  #firstDraft({ prompt }: FollowUpDraft, { owner, name, budgetUsd }: FollowedRepository): Promise<Draft> {
    const flags = { priority: 'normal', ...(budgetUsd !== null && { budgetUsd }) } as const;
    return draftOf(this.#origin, flags, ofPrompt({ prompt, repository: { type: 'github', owner, name } }));
  }

  async cancelFollowUps(prefix: string, reason: string): Promise<void> {
    for (const { task, state } of this.#about(prefix)) {
      if (!isTerminal(state)) await this.#service.command({ type: 'cancel', task: task.id, reason });
    }
  }

  warnOfPull({ owner, name }: RepositoryName, number: number, problem: string): void {
    this.#log('warn', 'watch', { reason: `${owner}/${name}#${number} gets no follow-up: ${problem}` });
  }

  warnOfMerging({ owner, name }: RepositoryName, problem: string): void {
    this.#log('warn', 'watch', { reason: `${owner}/${name} gets no auto-merge: ${problem}` });
  }

  #about(prefix: string): readonly TaskView[] {
    const tasks = this.#service.view().tasks();
    return tasks.filter(({ task }) => task.body.key.startsWith(prefix));
  }

  async tellPulls(pulls: readonly PullFacts[]): Promise<void> {
    for (let from = 0; from < pulls.length; from += Limits.pullsPerMessage)
      await this.#service.command({ type: 'pulls', pulls: pulls.slice(from, from + Limits.pullsPerMessage) });
  }

  /** Every PC does this, because any of them may poll after the next restart. */
  async saveResting(): Promise<void> {
    const pulls = this.#service
      .view()
      .tasks()
      .flatMap(({ task, state, pull }) => {
        const { repository } = task.body;
        const number = state.phase.name === 'done' ? state.phase.result.pullRequest?.number : undefined;
        if (repository.type !== 'github' || number === undefined || isLongAgo(state)) return [];
        return pull ?? this.#resting?.get({ repository: watchKeyOf(repository), number }) ?? [];
      });
    await this.#resting?.save(pulls);
  }
}

const answeredIn = ({ reviews = [], comments = [] }: Extract<Source, { type: 'pull' }>): readonly number[] => [
  ...reviews,
  ...comments,
];

const heardIn = ({ notes = [] }: TaskState): readonly number[] => notes.flatMap(({ key }) => commentIn(key) ?? []);

/** A comment without the command. */
const wordsIn = (comment: string): string =>
  visibleText(comment)
    .replace(/^ {0,3}\/peer\b:?/im, '')
    .trim()
    .slice(0, Limits.answer)
    .toWellFormed();

const isLongAgo = ({ attempts }: TaskState): boolean => Date.now() - (attempts.at(-1)?.endedAt ?? 0) > followMs;

const recordOf = ({ by, at, comment }: TriggerEvent): TriggerRecord => ({
  event: comment === null ? 'label' : 'comment',
  by: by?.login ?? 'ghost',
  at,
  ...(comment !== null && { comment }),
});
