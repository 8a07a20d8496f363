import type { Hello } from '../../protocol/mesh/hello.ts';
import type { MembershipStatus } from '../../protocol/mesh/member.ts';
import type { Gossip, Message } from '../../protocol/messages.ts';
import type { Task } from '../../protocol/record.ts';
import type { CommandId, Now, PeerId, TaskId } from '../../protocol/values/ids.ts';
import { dispatchGossip, dispatchMessage } from './inbox.ts';
import { createMachines, type Machines } from './machines.ts';
import type { Command, CoreConfig, Effect, Input, InputOf } from './step/io.ts';
import { Step } from './step/step.ts';
import type { StoredState } from './step/stored.ts';
import { dispatchTimer, tickIntervalMs } from './timers.ts';
import { CoreView, type View } from './view.ts';

/**
 * Votes and heartbeats, which make up most traffic. These messages never change this peer's status, so `Core.step` does
 * not update the advert or the pollers after them.
 */
const statusNeutralMessageTypes: ReadonlySet<string> = new Set<Message['type']>([
  ...(['preflight', 'preflight-ok', 'stored', 'answer', 'heartbeat', 'heartbeat-ack'] as const),
  ...(['prepare', 'promise', 'accept', 'accepted'] as const),
]);

/**
 * A peer as a pure state machine without clock, disk or network: `step` takes an input and returns the effects to
 * execute. The live peer and the simulator run this same class with different drivers.
 */
export class Core {
  readonly #machines: Machines;

  /** `tasks` are the decoded task records from the store, empty on the first start. */
  constructor(config: CoreConfig, stored: StoredState, tasks: readonly Task[], now: Now) {
    this.#machines = createMachines(config, stored, tasks, now);
  }

  /**
   * Returns the startup effects: timers, the first advert, and recovery of work that the previous run left unfinished.
   */
  start(now: Now): readonly Effect[] {
    const { config, membership, registers, seats, submissions, adverts, bidder, salvage } = this.#machines;
    const step = new Step(now, membership);
    step.setTimer({ type: 'tick' }, tickIntervalMs);
    step.setTimer({ type: 'sync' }, config.timing.syncIntervalMs);
    adverts.onIntervalTimer(step);
    submissions.resumeUnfinished(step);
    this.#machines.requests.restore(step);
    this.#machines.claimKeeper.onPeersChanged(step);
    for (const task of registers.tasks()) {
      const state = registers.current(task)?.acceptor.accepted?.value;
      if (state !== undefined) {
        bidder.restoreInterrupted(task, state, step);
        salvage.restore(task, state);
      }
      seats.scheduleTurn(task, step);
    }
    return step.effects;
  }

  /** Handles one input and returns its effects in execution order. Ignores invalid input, and throws only on a bug. */
  step(input: Input, now: Now): readonly Effect[] {
    const { membership, catalogue } = this.#machines;
    const step = new Step(now, membership, catalogue.tombstones.evictionHorizon);
    this.#handle(input, step);
    const mayChangeStatus = input.type !== 'message' || !statusNeutralMessageTypes.has(input.message.type);
    if (this.#applyStateChanges(step) || mayChangeStatus) this.#machines.claimKeeper.update(step);
    if (mayChangeStatus) {
      this.#machines.pollers.update(step);
      this.#machines.adverts.advertiseIfChanged(step);
    }
    this.#machines.drain.finishIfDone(step);
    return step.effects;
  }

  /** Returns the hello, which is the first frame on a new connection. */
  hello({ wallMs }: Pick<Now, 'wallMs'>): Hello {
    return this.#machines.membership.hello(wallMs);
  }

  /** Returns a read-only view of this peer's current state, for display and for code that stores per-task data. */
  view(now: Now): View {
    return new CoreView(this.#machines, now);
  }

  /** Returns whether a peer is a member, removed or unknown, based only on its id. */
  membershipStatusOf(peer: PeerId): MembershipStatus {
    return this.#machines.members.statusOf(peer);
  }

  /** Whether this peer leads the task. At most one peer returns true at any time (I1 in docs/internals/protocol.md). */
  isLeaderOf(task: TaskId, now: Now): boolean {
    return this.#machines.leaders.isLeaderOf(task, now);
  }

  /** Returns whether the state of any task has changed in this step. */
  #applyStateChanges(step: Step): boolean {
    const { catalogue, worker, salvage, claimedEnds, requests, bidder } = this.#machines;
    const changes = catalogue.takeChanges();
    for (const { replaced, entry } of changes) {
      worker.onStateChange(replaced, entry, step);
      salvage.onStateChange(replaced, entry, step);
      claimedEnds.onStateChange(entry, step);
      const { generation } = entry.state;
      if (generation?.id === replaced.generation?.id) continue;
      requests.onElectorsChanged((task) => task === entry.task.id, step);
      if (generation?.forced) bidder.onForcedGeneration(entry, step);
    }
    return changes.length > 0;
  }

  #handle(input: Input, step: Step): void {
    const { membership, leaders, worker, claimKeeper } = this.#machines;
    switch (input.type) {
      case 'message':
        return dispatchMessage(this.#machines, input.from, input.message, step);
      case 'gossip':
        return dispatchGossip(this.#machines, input.from, input.gossip, step);
      case 'timer':
        return dispatchTimer(this.#machines, input.timer, step);
      case 'peer-up':
        return this.#onPeerUp(input.peer, input.hello, step);
      case 'peer-down':
        membership.onPeerDown(input.peer, input.hasEnded, step);
        claimKeeper.onPeersChanged(step);
        return leaders.onPeerGone(input.peer, 'its connection closed', step);
      case 'peer-silence':
        membership.onSilence(input.peer, input.isSilent, step);
        claimKeeper.onPeersChanged(step);
        return leaders.reevaluateAll(step);
      case 'incompatible-peer':
        return this.#machines.incompatiblePeers.onDirectIntroduction(input, step);
      case 'command':
        return this.#onCommand(input.id, input.command, step);
      case 'agent':
        return this.#onAgentReport(input, step);
      case 'replicated':
        return worker.onReplicated(input, step);
      case 'claim-response':
        return this.#onClaimResponse(input, step);
      case 'idle-cores':
        return this.#machines.bidder.setIdleCores(input.count);
      case 'woke':
        return this.#onClockJump(input.lostMs, step);
    }
  }

  /**
   * Any jump may be a short sleep, so whatever the monotonic clock has measured is dropped. Only after a longer sleep can
   * the other PCs have gone on without this one. WSL steps the clock every 30 s, and must not restart the waits for that.
   */
  #onClockJump(jumpMs: number, step: Step): void {
    const { config, membership, pollers, claims, claimKeeper, leaders, worker, bidder } = this.#machines;
    membership.onWake(step.monoMs);
    for (const cache of claims.caches) cache.onWake();
    if (jumpMs >= config.timing.silenceTimeoutMs) {
      pollers.onWake(step.monoMs);
      claimKeeper.onWake(step);
    }
    leaders.dropAllLeases(step);
    worker.onWake(step);
    bidder.refresh(step);
  }

  #onClaimResponse(input: InputOf<'claim-response'>, step: Step): void {
    const { claimKeeper, orphans, firstPolls, bidder } = this.#machines;
    claimKeeper.onResponse(input, step);
    if (input.response.type === 'read') orphans.onClaimsRead(input.repository, () => bidder.listNext(step), step);
    // This PC may have been offline, and then its polls have failed too.
    if (input.response.type === 'unreachable') firstPolls.forget(input.repository);
  }

  #onPeerUp(peer: PeerId, hello: Hello, step: Step): void {
    const { membership, members, leaders, adverts, sync, incompatiblePeers, resolutions } = this.#machines;
    const { catalogue, orphans, requests } = this.#machines;
    const { hasRestarted } = membership.onPeerUp(peer, hello, step);
    if (hasRestarted) leaders.onPeerGone(peer, 'its peer was restarted', step);
    adverts.recordPeerUsage(hello.advert);
    this.#machines.modelWaits.onPeerUp(step.monoMs);
    resolutions.sendToNewPeer(peer, step);
    members.onPeerUp(peer, step);
    this.#machines.claimKeeper.onPeersChanged(step, peer);
    orphans.track(step);
    requests.onElectorsChanged((task) => catalogue.electorate(task).includes(peer), step);
    sync.onPeerUp(peer, step);
    incompatiblePeers.onPeerUp(peer, step);
    leaders.reevaluateAll(step);
  }

  #onAgentReport({ run, report }: InputOf<'agent'>, step: Step): void {
    const { worker, bidder, usagePolicy, locator } = this.#machines;
    const known = worker.findClaimant(run);
    if (known !== undefined) bidder.onReport(known.task, report, step);
    if (known !== undefined && report.type === 'afresh') locator.onStartedAfresh(known, step);
    const explained = known ? locator.applyReport(known, bidder.explainLackOfFunds(known, report, step), step) : report;
    worker.onAgentReport(run, usagePolicy.applyReport(run, explained, step), step);
    worker.handOverRunsAtLimit(step);
    bidder.scheduleBids(step);
  }

  /** Tells every peer, starting with this one. */
  #announce(news: Exclude<Gossip, { type: 'task' }>, step: Step): void {
    dispatchGossip(this.#machines, this.#machines.config.self, news, step);
    step.broadcast(news);
  }

  #onCommand(id: CommandId, command: Command, step: Step): void {
    const { config, generations, submissions, requests, drain, bidder, watches, pollers, members } = this.#machines;
    switch (command.type) {
      case 'submit':
        if (config.role === 'client') return requests.submitViaPeer(id, command.draft, command.again, step);
        return submissions.submit(command.draft, command.again, { type: 'command', id }, step);
      case 'retry':
        return submissions.retry(command, { type: 'command', id }, step);
      case 'cancel':
        return requests.cancel(id, command, step);
      case 'note':
        return requests.sendNote(id, command.task, command.note, step);
      case 'prioritize':
        return requests.prioritize(id, command.task, command.priority, step);
      case 'checks-passed':
        this.#machines.mover.withdrawFaults(
          ({ repository, check }) => repository === command.repository && !command.notPassed.includes(check.name),
          step,
        );
        return step.reply(id, { type: 'checks-noted' });
      case 'take':
        return requests.requestTakeover(id, command.task, command.by, step);
      case 'adopt':
        return generations.adoption.adopt(id, command.task, step);
      case 'spend':
        this.#machines.usagePolicy.spending.add(command.usd, step);
        this.#machines.worker.handOverRunsAtLimit(step);
        return step.reply(id, { type: 'spent' });
      case 'pause':
        bidder.pause(command.until ?? null);
        return step.reply(id, { type: 'paused' });
      case 'resume':
        return step.reply(id, bidder.resume(step));
      case 'release-reserve':
        this.#machines.usagePolicy.releaseReserve(command.agent, step);
        return step.reply(id, { type: 'resumed' });
      case 'ignore-hours':
        this.#machines.usagePolicy.hours.exempt(command.task);
        bidder.scheduleBids(step);
        return step.reply(id, { type: 'resumed' });
      case 'watch':
        return watches.watch(id, command.watch, step);
      case 'unwatch':
        return watches.unwatch(id, command.key, step);
      case 'admit':
        return members.admit(id, command, step);
      case 'remove-member':
        return members.remove(id, command.peer, command.key, step);
      case 'polls':
        pollers.setReadable(command.keys);
        return step.reply(id, { type: 'polls-noted' });
      case 'polled':
        this.#machines.firstPolls.onPolled(command.key, step.monoMs);
        this.#machines.orphans.track(step);
        return step.reply(id, { type: 'polls-noted' });
      case 'read-claims':
        return this.#machines.claimKeeper.read(id, command.repository, command.maxAgeMs, step);
      case 'pulls':
        this.#announce({ type: 'pulls', pulls: [...command.pulls] }, step);
        return step.reply(id, { type: 'pulls-noted' });
      case 'report':
        this.#announce(command.report, step);
        return step.reply(id, { type: 'reported' });
      case 'resolve':
        this.#announce({ type: 'resolution', task: command.task, resolution: command.resolution }, step);
        return step.reply(id, { type: 'resolved' });
      case 'drain':
        if (command.isRestart) this.#machines.claimKeeper.keepForRestart();
        return drain.begin(id, step);
    }
  }
}
