import { BaseChecks } from '../../../../src/forge/checks/base-checks.ts';
import { defaultCheckSelection } from '../../../../src/forge/checks/counted-checks.ts';
import type { LineComment, PullCheck } from '../../../../src/forge/reviews.ts';
import type { ForgeRepository } from '../../../../src/forge/server.ts';
import { UpdateHistory } from '../../../../src/forge/updates/history.ts';
import { type CommitId, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { OpenPull, PullFeedback } from '../../../../src/watch/follow-up/open-pull.ts';
import { runningState } from '../../../../src/watch/follow-up/plan/desired-state.ts';
import type { ActionResult, PullAction } from '../../../../src/watch/follow-up/plan/steps.ts';
import { PullPlanner } from '../../../../src/watch/follow-up/pull-planner.ts';
import type { FollowUpDraft, FollowUpTask } from '../../../../src/watch/follow-up/tracked-pull.ts';
import { commandsOf } from '../commands.ts';

/** What happens to the next write or question. `lost`: GitHub carries it out, and its answer does not arrive. */
export type Fault = 'refused' | 'lost';

interface Task extends FollowUpTask, FollowUpDraft {
  /** What it is paid for: the requests that its prompt has and nobody had answered, or its key. */
  readonly events: readonly string[];
}

class Fails extends Error {}

const reply = 'Done.\n\n<!-- issue-mesh: event e -->';

/** One pull request on a GitHub in memory, the mesh's tasks for it, and a poller that runs the real plan. */
export class PullWorld {
  nowMs = 1_000_000;
  tasks: Task[] = [];
  /** The markers of the mesh's comments in the conversation. */
  readonly said: string[] = [];
  /** By the id of a request: how often an agent has answered it. */
  readonly answers = new Map<number, number>();
  readonly resolved = new Set<number>();
  /** Every write that reached GitHub or the mesh. */
  readonly writes: PullAction[] = [];
  faults: Fault[] = [];
  isMerged = false;
  isResting = false;
  pull: OpenPull = {
    repository: { owner: 'acme', name: 'widgets' },
    number: 12,
    title: 'Work',
    body: '',
    conversation: [],
    relatedComments: [],
    posts: [],
    labels: [],
    openedAt: wallMs(0),
    url: 'https://github.test/acme/widgets/pull/12',
    author: 'mesh',
    isEmpty: false,
    areChecksComplete: true,
    isDraft: false,
    autoMergeBy: null,
    decisions: [],
    branch: 'peer/issue-7',
    fork: null,
    head: '0'.repeat(40) as CommitId,
    base: 'main',
    isMergeable: true,
    isBehind: false,
    comments: [],
    reviews: [],
    checks: [],
    reviewDecision: null,
    pendingReviewerCount: 0,
  };
  readonly #mayMerge: boolean;
  readonly #rerun = new Set<string>();
  #planner = new PullPlanner();
  #lastId = 0;

  constructor(mayMerge: boolean) {
    this.#mayMerge = mayMerge;
  }

  /** `thread` picks one of the existing threads, or else begins one. */
  comment(by: string, thread: number | null, body?: string): void {
    const id = this.#nextId();
    const threads = [...new Set(this.pull.comments.map((one) => one.thread))];
    const at = wallMs(this.nowMs);
    const first = thread === null ? id : (threads[thread % threads.length] ?? id);
    const place = { path: 'a.txt', position: 'line 1', hunk: '' };
    const comment: LineComment = {
      ...place,
      id,
      thread: first,
      by,
      body: body ?? this.#request(id, by),
      at,
      editedAt: at,
    };
    this.pull = { ...this.pull, comments: [...this.pull.comments, comment] };
  }

  review(by: string): void {
    const id = this.#nextId();
    const review: PullFeedback = { id, by, body: this.#request(id, by), at: wallMs(this.nowMs) };
    this.pull = { ...this.pull, reviews: [...this.pull.reviews, review] };
  }

  check(state: PullCheck['state']): void {
    const check = { name: 'test', state, url: null, jobId: this.#nextId(), annotatedRunId: null, outputText: '' };
    this.pull = { ...this.pull, checks: [check] };
  }

  push(): CommitId {
    const head = `${this.#nextId()}`.padStart(40, '0') as CommitId;
    this.pull = { ...this.pull, head, checks: [], isMergeable: true, isBehind: false };
    return head;
  }

  restart(): void {
    this.#planner = new PullPlanner();
  }

  /** The agent of the open task answers what its prompt had, and may push. */
  finish(pushes: boolean): void {
    const task = this.tasks.find(({ hasEnded }) => !hasEnded);
    if (task === undefined) return;
    const { threads, reviews = [] } = task.source;
    const all = [...new Set(this.pull.comments.map(({ thread }) => thread))];
    for (const thread of threads) this.comment('mesh', all.indexOf(thread), reply);
    for (const id of task.events.map(Number).filter(Boolean)) this.answers.set(id, (this.answers.get(id) ?? 0) + 1);
    const ended = { ...task, hasEnded: true, commit: pushes ? this.push() : null, answeredCommentIds: reviews };
    this.tasks = this.tasks.map((one) => (one === task ? ended : one));
  }

  async poll(): Promise<void> {
    if (this.isMerged) return;
    const lines = this.pull.comments.map((one) => ({ ...one, place: 'line' as const }));
    const reviews = this.pull.reviews.map((one) => ({ ...one, editedAt: one.at, place: 'review' as const }));
    const snapshot = {
      ...runningState,
      pull: { ...this.pull, posts: [...lines, ...reviews].filter(({ by }) => by !== 'mesh') },
      trackedPull: { number: 12, task: 'first' as TaskId, issue: null },
      tasks: this.tasks,
      work: null,
      baseTip: null,
      askedAt: null,
      notices: [],
      isMergeScheduledByMesh: false,
      holds: { commits: [] },
      mergeRules: { requiredChecks: new Set(['test']), requiresResolvedThreads: false },
      queueState: { type: 'none' },
      writers: new Set(['anna', 'mesh']),
      areChecksInFingerprint: true,
      isStopped: false,
      resumedAt: null,
      isMeshFull: false,
      mayMerge: true,
      autoMerge: this.#mayMerge ? 'any-branch' : 'off',
      clearance: { hasTurn: true, repair: 'now' },
    } as const;
    this.isResting = false;
    try {
      const now = wallMs(this.nowMs);
      const forge = this.#openForge();
      const checks = new BaseChecks(forge, 'main', defaultCheckSelection, () => now);
      const loaders = {
        forge,
        checks,
        updates: new UpdateHistory(forge),
        watchedSince: 0,
        commands: commandsOf([]),
        watchBase: undefined,
        warn: () => {},
      };
      const perform = async (action: PullAction) => this.#unlessFault(() => this.#perform(action));
      const { isIdle } = await this.#planner.run({ snapshot, loaders }, now, perform);
      this.isResting = isIdle;
    } catch (error) {
      if (!(error instanceof Fails)) throw error;
    }
  }

  #unlessFault<T>(run: () => T): T {
    const fault = this.faults.shift();
    if (fault === 'refused') throw new Fails();
    const result = run();
    if (fault === 'lost') throw new Fails();
    return result;
  }

  /** Answers only the requests that the facts of this pull request need. */
  #openForge(): ForgeRepository {
    const answer = (value: unknown) => async () => this.#unlessFault(() => value);
    const reviews = {
      fetchRuleState: answer({ demand: 'checks', wait: this.pull.checks[0]?.state === 'passed' ? null : 'ci' }),
      fetchThreadStatus: answer({
        resolvedThreadIds: new Set(this.resolved),
        openCount: 0,
        isResolutionRequired: false,
      }),
      fetchFailureDetails: answer({ step: null, log: 'no', annotations: [] }),
      findLastReset: answer(null),
      listPushes: answer([]),
      listEarlierBases: answer([]),
      countMergesInto: answer(0),
    };
    const host = {
      fetchInfo: answer({ defaultBranch: 'main' }),
      listProtectionPatterns: answer([]),
      findBranch: answer(null),
      findBlobId: answer(null),
    };
    return { reviews, host } as unknown as ForgeRepository;
  }

  #perform(action: PullAction): ActionResult {
    this.writes.push(action);
    switch (action.type) {
      case 'submit':
        this.#submit(action.draft);
        return 'changed';
      case 'comment':
        if (!this.said.includes(action.id)) this.said.push(action.id);
        return 'done';
      case 'rerun':
        if (this.#rerun.has(this.pull.head)) return 'done';
        this.#rerun.add(this.pull.head);
        this.check('running');
        return 'changed';
      case 'update-branch':
        this.push();
        return 'changed';
      default:
        return 'done';
    }
  }

  /** Unlike the mesh, this takes a known key again, so that the test sees it. */
  #submit(draft: FollowUpDraft): void {
    const { why, threads } = draft.source;
    // An agent answers what follows its last reply in each thread.
    const open = draft.prompt.split(/^Comment /m).map((part) => part.split(/^You: /m).at(-1) ?? '');
    const requests = [...open.join().matchAll(/anna: Change part (\d+)/g)].map(([, id = '']) => id);
    const events = why === 'reviews' ? requests : [`${why} ${this.pull.head}`];
    const task = {
      ...draft,
      threadIds: threads,
      events,
      hasEnded: false,
      cancelledAt: null,
      commit: null,
      answeredCommentIds: [],
    };
    this.tasks = [...this.tasks, task];
  }

  #request(id: number, by: string): string {
    if (by === 'anna') this.answers.set(id, 0);
    return `Change part ${id}`;
  }

  #nextId(): number {
    this.nowMs += 1_000;
    this.#lastId += 1;
    return this.#lastId;
  }
}
