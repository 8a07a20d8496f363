import type { PublishStep } from '../../../protocol/agent.ts';
import { type Checkpoint, isNewer } from '../../../protocol/checkpoint.ts';
import type { Message, MessageOf } from '../../../protocol/messages.ts';
import type { Now, PeerId } from '../../../protocol/values/ids.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue } from '../tasks/catalogue.ts';
import type { PublishRequest, Run, RunEnd } from './run.ts';

/** After this many heartbeats without an answer, the worker looks for a new leader among the electors. */
const unansweredBeats = 2.5;

/** What may be published, and for how long. */
export interface GrantedStep {
  readonly step: PublishStep;
  readonly validMs: number;
}

/**
 * Sends a worker's messages to the leaders of its runs, and repeats them with every heartbeat until they are answered.
 */
export class Reporter {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  #request = 0;

  constructor(config: CoreConfig, catalogue: Catalogue) {
    this.#config = config;
    this.#catalogue = catalogue;
  }

  beat(run: Run, step: Step): void {
    this.say(run, step);
    step.setTimer({ type: 'work', run: run.id }, this.#config.timing.heartbeatEveryMs);
  }

  /** Reports the state of the run: ended, waiting for a grant, or working. */
  say(run: Run, step: Step): void {
    const { progress } = run;
    if (run.end !== null) return this.tellEnd(run, run.end, step);
    if (run.request !== null) return this.#sendRequest(run, run.request, step);
    this.#toLeader(run, { type: 'heartbeat', ...this.#about(run), progress }, step);
  }

  /** The run has a new leader: reports to it. */
  follow(run: Run, leader: PeerId, step: Step): void {
    run.leader = leader;
    run.ackedAt = step.monoMs;
    this.say(run, step);
  }

  /** Replaces any earlier request. */
  ask(run: Run, { step: publishStep, fields }: Pick<PublishRequest, 'step' | 'fields'>, step: Step): void {
    run.request = { step: publishStep, fields, sentAt: new Map() };
    this.#sendRequest(run, run.request, step);
  }

  /**
   * A grant is valid from when its request was sent, less a margin for clock drift. Returns null if it arrived too
   * late. A grant never lasts longer than `grantMs`, whatever the message says.
   */
  answered(run: Run, message: MessageOf<'publish-grant'>, step: Step): GrantedStep | null {
    const { request } = run;
    const { grantMs } = this.#config.timing;
    const sentAt = request?.sentAt.get(message.request);
    if (request === null || sentAt === undefined || run.stopping !== null) return null;
    const validMs = Math.min(message.validMs, grantMs) * this.#config.timing.grantUseShare - passedMs(sentAt, step.now);
    if (validMs <= 0) return null;
    run.request = null;
    run.ackedAt = step.monoMs;
    return { step: request.step, validMs };
  }

  tellEnd(run: Run, { outcome, costUsd }: RunEnd, step: Step): void {
    const { agent } = run;
    const about = { ...this.#about(run), ...(agent !== undefined && { agent }) };
    this.#toLeader(run, { type: 'outcome', ...about, ...run.details, outcome, costUsd }, step);
  }

  #sendRequest(run: Run, { step: publishStep, fields, sentAt }: PublishRequest, step: Step): void {
    this.#request += 1;
    const { grantMs } = this.#config.timing;
    for (const [request, at] of sentAt) if (passedMs(at, step.now) > grantMs) sentAt.delete(request);
    sentAt.set(this.#request, step.now);
    const about = { ...this.#about(run), request: this.#request };
    this.#toLeader(run, { type: 'publish-request', ...about, step: publishStep, ...fields }, step);
  }

  /** What every message says. */
  #about(run: Run): Pick<MessageOf<'heartbeat'>, 'task' | 'attempt' | 'checkpoint' | 'heard'> {
    const { task, attempt, heard } = run;
    return { task: task.id, attempt, checkpoint: this.#unwritten(run), ...(heard.length > 0 && { heard }) };
  }

  /** The run's newest checkpoint, until the register is known to contain it. */
  #unwritten({ task, saving: { saved } }: Run): Checkpoint | null {
    const known = this.#catalogue.get(task.id)?.state.checkpoint ?? null;
    return saved !== null && isNewer(saved, known) ? saved : null;
  }

  /** Sends to the leader. If that has not answered for a while, sends to every elector, since one of them will lead. */
  #toLeader(run: Run, message: Message, step: Step): void {
    const silentMs = step.monoMs - run.ackedAt;
    const isLost = silentMs > unansweredBeats * this.#config.timing.heartbeatEveryMs;
    step.sendAll(isLost ? withFirst(run.leader, this.#catalogue.electorate(run.task.id)) : [run.leader], message);
  }
}

/** P4: the monotonic clock stops while the machine sleeps, but the wall clock does not. */
const passedMs = (from: Now, to: Now): number => Math.max(to.monoMs - from.monoMs, Math.abs(to.wallMs - from.wallMs));

const withFirst = (first: PeerId, others: readonly PeerId[]): readonly PeerId[] => [
  first,
  ...others.filter((peer) => peer !== first),
];
