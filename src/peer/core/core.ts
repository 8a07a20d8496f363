import type { Hello } from '../../protocol/mesh/hello.ts';
import type { Standing } from '../../protocol/mesh/member.ts';
import type { Message } from '../../protocol/messages.ts';
import type { Task } from '../../protocol/record.ts';
import type { CommandId, Now, PeerId, TaskId } from '../../protocol/values/ids.ts';
import { takeGossip, takeMessage } from './inbox.ts';
import { assemble, type Machines } from './machines.ts';
import type { Command, CoreConfig, Effect, Input, InputOf } from './step/io.ts';
import { Step } from './step/step.ts';
import type { Stored } from './step/stored.ts';
import { lookForWork, takeTimer, tickMs } from './timers.ts';
import { CoreView, type View } from './view.ts';

/** Most messages are votes and signs of life. They change nothing that an advert tells. */
const routine: ReadonlySet<string> = new Set<Message['type']>([
  ...(['preflight', 'preflight-ok', 'stored', 'answer', 'heartbeat', 'heartbeat-ack'] as const),
  ...(['prepare', 'promise', 'accept', 'accepted'] as const),
]);

/**
 * One peer without a clock, disk or network: `step` takes an input and returns the effects to carry out. The live peer
 * and the simulator run this same class and differ only in the driver that carries out the effects.
 */
export class Core {
  readonly #machines: Machines;

  /** `tasks` are the stored records, decoded. A peer that starts for the first time has none. */
  constructor(config: CoreConfig, stored: Stored, tasks: readonly Task[], now: Now) {
    this.#machines = assemble(config, stored, tasks, now);
  }

  /** The effects of starting: timers, the first advert, and whatever an earlier run left unfinished. */
  start(now: Now): readonly Effect[] {
    const { config, membership, registers, seats, submissions, adverts, bidder } = this.#machines;
    const step = new Step(now, membership);
    step.setTimer({ type: 'tick' }, tickMs);
    step.setTimer({ type: 'sync' }, config.timing.syncEveryMs);
    adverts.onIntervalTimer(step);
    submissions.begin(step);
    for (const task of registers.tasks()) {
      const state = registers.current(task)?.acceptor.accepted?.value;
      if (state !== undefined) bidder.recall(task, state, step);
      seats.considerTurn(task, step);
    }
    return step.effects;
  }

  /** Returns the effects in the order in which to carry them out. Invalid input is ignored; this never throws. */
  step(input: Input, now: Now): readonly Effect[] {
    const { membership, catalogue } = this.#machines;
    const step = new Step(now, membership, catalogue.tombstones.forgottenBefore);
    this.#handle(input, step);
    if (input.type !== 'message' || !routine.has(input.message.type)) {
      this.#machines.pollers.consider(step);
      this.#machines.adverts.considerChange(step);
    }
    this.#machines.drain.consider(step);
    return step.effects;
  }

  /** The first frame on a new link. */
  hello({ wallMs }: Pick<Now, 'wallMs'>): Hello {
    return this.#machines.membership.hello(wallMs);
  }

  /** What this peer knows now: for people, and for code that keeps data about tasks. */
  view(now: Now): View {
    return new CoreView(this.#machines, now);
  }

  /** What this peer may do here, by its id alone. */
  standing(peer: PeerId): Standing {
    return this.#machines.members.standing(peer);
  }

  /** I1: at any time at most one peer returns true for a task. */
  leads(task: TaskId, now: Now): boolean {
    return this.#machines.leaders.leads(task, now);
  }

  #handle(input: Input, step: Step): void {
    const { membership, leaders, worker, pollers } = this.#machines;
    switch (input.type) {
      case 'message':
        return takeMessage(this.#machines, input.from, input.message, step);
      case 'gossip':
        return takeGossip(this.#machines, input.from, input.gossip, step);
      case 'timer':
        return takeTimer(this.#machines, input.timer, step);
      case 'peer-up':
        return this.#onPeerUp(input.peer, input.hello, step);
      case 'peer-down':
        membership.down(input.peer, input.hasEnded, step);
        return leaders.onPeerGone(input.peer, 'its connection closed', step);
      case 'incompatible-peer':
        return this.#machines.incompatible.onGreeting(input, step);
      case 'command':
        return this.#onCommand(input.id, input.command, step);
      case 'agent':
        return this.#onAgent(input, step);
      case 'replicated':
        return worker.onReplicated(input, step);
      case 'woke':
        membership.woke(step.monoMs);
        pollers.woke(step.monoMs);
        leaders.dropAll(step);
        worker.onWoke(step);
        return lookForWork(this.#machines, step);
    }
  }

  #onPeerUp(peer: PeerId, hello: Hello, step: Step): void {
    const { membership, leaders, adverts, sync, incompatible, resolutions } = this.#machines;
    const { restarted } = membership.up(peer, hello, step);
    if (restarted) leaders.onPeerGone(peer, 'its peer was restarted', step);
    adverts.greeted(hello.advert);
    resolutions.greet(peer, hello.role === 'client', step);
    sync.onUp(peer, step);
    incompatible.onPeerUp(peer, step);
    leaders.considerAll(step);
  }

  #onAgent({ run, report }: InputOf<'agent'>, step: Step): void {
    const { worker, bidder, funds } = this.#machines;
    const task = worker.taskOf(run);
    if (task !== null) bidder.onReport(task, report, step);
    worker.onAgent(run, funds.take(run, report, step), step);
    worker.handOver(step);
    bidder.offer(step);
  }

  #onCommand(id: CommandId, command: Command, step: Step): void {
    const { config, generations, submissions, requests, drain, bidder, watches, pollers, members } = this.#machines;
    switch (command.type) {
      case 'submit':
        if (config.role === 'client') return requests.submitByPeer(id, command.draft, command.again, step);
        return submissions.submit(command.draft, command.again, { type: 'command', id }, step);
      case 'retry':
        return submissions.retry(command, { type: 'command', id }, step);
      case 'cancel':
        return requests.cancel(id, command.task, command.reason, step);
      case 'note':
        return requests.note(id, command.task, command.note, step);
      case 'take':
        return requests.take(id, command.task, command.by, step);
      case 'adopt':
        return generations.adopt(id, command.task, step);
      case 'spend':
        this.#machines.funds.spending.add(command.usd, step);
        this.#machines.worker.handOver(step);
        return step.reply(id, { type: 'spent' });
      case 'pause':
        bidder.pause(command.until ?? null);
        return step.reply(id, { type: 'paused' });
      case 'resume':
        bidder.resume(step);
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
        pollers.note(command.keys);
        return step.reply(id, { type: 'polls-noted' });
      case 'pulls':
        return this.#machines.resolutions.tellPulls(id, command.pulls, step);
      case 'resolve':
        return this.#machines.resolutions.resolve(id, command.task, command.resolution, step);
      case 'drain':
        return drain.begin(id, step);
    }
  }
}
