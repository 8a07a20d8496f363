import type {
  Command,
  LostPeerView,
  MemberView,
  PeerClock,
  PeerEvent,
  PeerView,
  Reply,
  SpendView,
  TaskView,
  UnfitView,
  WatchView,
} from '../../../src/peer/core/step/io.ts';
import { type Round, retentionStatusOf, roundOf } from '../../../src/peer/core/tasks/rounds.ts';
import type { View } from '../../../src/peer/core/view.ts';
import type { Problem } from '../../../src/peer/problems.ts';
import type { LogRequest, PeerService } from '../../../src/peer/service.ts';
import type { LogChunk, RetentionStatus } from '../../../src/protocol/agent.ts';
import type { ClaimHolder } from '../../../src/protocol/coordination/claim.ts';
import { originGenerationOf } from '../../../src/protocol/coordination/generation.ts';
import { signTask } from '../../../src/protocol/record.ts';
import { assign, endAttempt, initialState, type Outcome, type TaskState } from '../../../src/protocol/state.ts';
import type { Draft } from '../../../src/protocol/task/draft.ts';
import { formatRepository } from '../../../src/protocol/task/repository.ts';
import type { Tombstone } from '../../../src/protocol/tombstone.ts';
import { type HostId, type PeerId, type TaskId, type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { promptKey } from '../../../src/protocol/values/task-key.ts';

export const alpha = '12D3KooWaLpha' as PeerId;
export const beta = '12D3KooWbeta' as PeerId;

export const draft: Draft = {
  key: promptKey('one'),
  title: 'Fix the greeting',
  prompt: 'Fix it',
  source: { type: 'prompt' },
  repository: { type: 'path', path: '/repos/greeting', host: 'here' as HostId },
  base: null,
  path: null,
  verify: null,
  requires: { specialties: ['backend'], explicit: false, reason: 'label backend' },
  priority: 'normal',
  limits: { wallMs: 60_000, idleMs: 10_000, budgetUsd: null },
};

type Changes = Partial<Draft & { round: number }>;

export function makeView(
  title: string,
  more: Partial<TaskView> = {},
  changes: Changes = {},
  createdAt = 1_000,
): TaskView {
  const body = {
    ...draft,
    // Tasks with one key are one piece of work.
    key: promptKey(title.replaceAll(/\W/g, '-').slice(0, 60)),
    round: 1,
    ...changes,
    title,
    submitter: alpha,
    createdAt: wallMs(createdAt),
    nonce: 'ab'.repeat(16),
  };
  const task = signTask({ ...body, format: 1, electorate: [alpha, beta] }, () => new Uint8Array(64));
  return {
    task,
    state: initialState,
    leader: null,
    generation: originGenerationOf(task),
    electors: [
      { peer: alpha, name: 'alpha', reachable: true },
      { peer: beta, name: 'beta', reachable: false },
    ],
    stalled: null,
    cancelPending: false,
    keptWork: null,
    answers: [],
    progress: null,
    pull: null,
    parts: null,
    resolution: null,
    story: [],
    ...more,
  };
}

/** The state after the first attempt, by beta. */
export const endedAs = (outcome: Outcome, costUsd: number | null = null): TaskState =>
  endAttempt(assign(initialState, beta, wallMs(1_000)), outcome, wallMs(2_000), costUsd);

/** A peer that answers as the test says, and records its commands. */
export class FakeService implements PeerService, View {
  /** Holds every claim, out of reach. */
  holder: ClaimHolder | null = null;
  readonly self = alpha;
  readonly name = 'alpha';
  readonly mesh = 'home';
  readonly startedAt = new Date(0);
  readonly commands: Command[] = [];
  readonly queries: LogRequest[] = [];
  readonly views = new Map<TaskId, TaskView>();
  readonly pruned = new Map<TaskId, Tombstone>();
  readonly listeners = new Set<(event: PeerEvent) => void>();
  piece: LogChunk | { readonly unavailable: string } = { unavailable: 'no attempt has started' };
  reply: (command: Command) => Reply | Promise<Reply> = () => ({ type: 'refused', reason: 'no peer answered' });

  constructor(...views: readonly TaskView[]) {
    for (const view of views) this.views.set(view.task.id, view);
  }

  checkpoints: PeerService['checkpoints'] = {
    fetch: () => Promise.reject(new Error('nothing is saved')),
    storeAndReplicate: async () => [],
  };

  view(): View {
    return this;
  }

  addresses(): readonly string[] {
    return ['/ip4/192.168.1.10/tcp/4001'];
  }

  unfit: readonly UnfitView[] = [];

  unfitPcs(): readonly UnfitView[] {
    return this.unfit;
  }

  repositories(): readonly string[] {
    const names = this.tasks().map(({ task }) => formatRepository(task.body.repository));
    return [...names, ...this.tombstones().map(({ repository }) => repository)];
  }

  absentPcsOffering(): readonly string[] {
    return [];
  }

  /** The PCs that have too many open tasks. */
  full: readonly PeerId[] = [];

  isApart(): boolean {
    return this.holder !== null;
  }

  remoteHolder(): ClaimHolder | null {
    return this.holder;
  }

  remoteHolders(): readonly ClaimHolder[] {
    return this.holder === null ? [] : [this.holder];
  }

  missingMembers(): readonly string[] {
    return this.holder === null ? [] : [this.holder.name];
  }

  hasUnreadClaims(): boolean {
    return false;
  }

  requestReach(): ReturnType<View['requestReach']> {
    return null;
  }

  absentWorkHolder(): string | null {
    return null;
  }

  claimFaults(): ReturnType<View['claimFaults']> {
    return [];
  }

  peersAtTaskLimit(): readonly PeerId[] {
    return this.full;
  }

  /** The watched repositories that the test wants it to know. */
  watched: readonly WatchView[] = [];

  pulls(): ReturnType<View['pulls']> {
    return [...this.views.values()].flatMap(({ pull }) => pull ?? []);
  }

  waitingIssues(): ReturnType<View['waitingIssues']> {
    return null;
  }

  watches(): readonly WatchView[] {
    return this.watched;
  }

  peers(): readonly PeerView[] {
    return [viewOf(alpha, 'alpha', true), viewOf(beta, 'beta', false)];
  }

  /** The lost peers that the test wants it to know. */
  vanished: readonly LostPeerView[] = [];

  clocks(): readonly PeerClock[] {
    return [];
  }

  lostPeers(): readonly LostPeerView[] {
    return this.vanished;
  }

  members(): readonly MemberView[] {
    return [];
  }

  isMember(): boolean {
    return true;
  }

  isOpen(): boolean {
    return true;
  }

  membersFor(): ReturnType<View['membersFor']> {
    return { members: [], key: null };
  }

  watchesBy = () => [];

  invite(): void {}

  versions(): readonly (readonly [PeerId, string])[] {
    return [];
  }

  names(): readonly (readonly [PeerId, string])[] {
    return [];
  }

  spend(): SpendView {
    return { here: { day: 20_000, usd: 1.5 }, meshUsd: 2.25, budgets: { dailyUsd: 5, meshDailyUsd: null } };
  }

  /** The problems that the test wants it to report. */
  trouble: readonly Problem[] = [];

  problems(): readonly Problem[] {
    return this.trouble;
  }

  refusedPeers(): readonly { readonly peer: PeerId; readonly reason: string }[] {
    return [];
  }

  tasks(): readonly TaskView[] {
    return [...this.views.values()];
  }

  task(id: TaskId): TaskView | null {
    return this.views.get(id) ?? null;
  }

  tombstone(id: TaskId): Tombstone | null {
    return this.pruned.get(id) ?? null;
  }

  tombstones(): readonly Tombstone[] {
    return [...this.pruned.values()];
  }

  forgottenUntil = (): number => 0;

  rounds(key: TaskKey): readonly Round[] {
    const known = this.tasks().filter(({ task }) => task.body.key === key);
    const pruned = this.tombstones().filter((one) => one.key === key);
    return [...known.map(({ task, state }) => roundOf(task, state)), ...pruned];
  }

  retentionStatus(id: TaskId): RetentionStatus {
    const view = this.task(id);
    return retentionStatusOf(view && roundOf(view.task, view.state), []);
  }

  needsCheckpoints(): boolean {
    return false;
  }

  acceptsCheckpoint(): boolean {
    return false;
  }

  async sendCommand(command: Command): Promise<Reply> {
    // A poller confirms every poll, which says nothing about what it has done.
    if (command.type === 'polled') return { type: 'polls-noted' };
    this.commands.push(command);
    return this.reply(command);
  }

  subscribe(listener: (event: PeerEvent) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  async readLog(query: LogRequest): Promise<LogChunk | { readonly unavailable: string }> {
    this.queries.push(query);
    return this.piece;
  }

  traffic(): { readonly sentBytes: number; readonly receivedBytes: number } {
    return { sentBytes: 1, receivedBytes: 2 };
  }

  async stop(): Promise<void> {}

  /** Replaces a task, and notifies the listeners. */
  change(view: TaskView): void {
    this.views.set(view.task.id, view);
    this.emit({ type: 'task', task: view.task.id });
  }

  emit(event: PeerEvent): void {
    for (const listener of this.listeners) listener(event);
  }
}

const viewOf = (peer: PeerId, name: string, self: boolean): PeerView => ({
  self,
  connected: self,
  lastSeenMs: self ? 0 : 1_234.5,
  spentTodayUsd: self ? 1.5 : null,
  advert: {
    peer,
    name,
    incarnation: 1,
    seq: 1,
    specialties: ['general'],
    capacity: 1,
    running: 0,
    executor: self ? 'command' : null,
    unavailable: self ? null : { until: wallMs(5_000), why: { code: 'draining' } },
    version: '0.1.0',
    sentAt: wallMs(0),
    addresses: [],
  },
});
