import { isDuplicate, terminalPhaseOf } from '../../../../src/protocol/state.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import { addUsd } from '../../../../src/protocol/values/money.ts';
import { issueKey } from '../../../../src/protocol/values/task-key.ts';
import type { VirtualChecks } from '../../../sim/forge/checks.ts';
import { VirtualClaimRefs } from '../../../sim/forge/claim-refs.ts';
import { VirtualForge } from '../../../sim/forge/forge.ts';
import { Wire } from '../../../sim/forge/wire.ts';
import { type AgentTraits, Workers } from '../../../sim/forge/workers.ts';
import type { PeerSpec } from '../../../sim/observers/records.ts';
import { draftOf } from '../../../sim/pc/script.ts';
import { EventQueue } from '../../../sim/queue.ts';
import { Random } from '../../../sim/random.ts';
import { traitsOf } from '../../../sim/scenario/profile.ts';
import { World } from '../../../sim/world.ts';
import { submitted } from '../support.ts';

export const minuteMs = 60_000;
export const repository = { type: 'github', owner: 'acme', name: 'shop' } as const;

/** A laptop and the PCs at home, with one git server. The laptop wins an auction, and a task takes ten minutes. */
export class Household {
  readonly world: World;
  readonly server: VirtualClaimRefs;
  readonly workers: Workers;

  constructor(
    atHome: readonly (string | PeerSpec)[] = ['desktop'],
    traits: Partial<AgentTraits> = {},
    seed = 1,
    checks?: VirtualChecks,
  ) {
    const [queue, random] = [new EventQueue(), new Random(seed)];
    const { wire, agents } = traitsOf.calm;
    const forge = new VirtualForge(() => queue.nowMs, { see: () => {} });
    const workMs = [10 * minuteMs, 10 * minuteMs] as const;
    this.workers = new Workers(forge, new Wire(queue, random, wire), random, { ...agents, workMs, ...traits }, checks);
    this.server = new VirtualClaimRefs(new Wire(queue, random, wire));
    const specs = [
      { name: 'laptop', idleCores: 64 },
      ...atHome.map((pc) => (typeof pc === 'string' ? { name: pc } : pc)),
    ];
    this.world = new World(specs, { seed, queue, agents: this.workers, claimRefs: this.server });
    this.world.runFor(1_000);
  }

  /** The PCs of all agents so far, in order. */
  get agents(): string {
    return this.world.started.map(({ peer }) => peer).join(' ');
  }

  submit(name: string, number = 7, model?: string): TaskId {
    const source: TaskSource = { type: 'issue', number, url: '', author: 'ann', labels: [] };
    return submitted(
      this.world,
      this.world.submit(
        name,
        draftOf({ key: issueKey(repository, number), source, repository, ...(model && { model }) }),
      ),
    );
  }

  leaveHome(): void {
    this.world.cut(['laptop'], this.world.names.slice(1));
  }

  wait(minutes: number): void {
    this.world.runFor(minutes * minuteMs);
  }

  readClaims(name: string): void {
    this.world.reply(this.world.command(name, { type: 'read-claims', repository, maxAgeMs: 0 }));
  }

  /** How the PC's tasks have ended, without duplicates. */
  resultsAt(name: string): readonly string[] {
    return this.world.tasks(name).flatMap(({ state }) => (isDuplicate(terminalPhaseOf(state)) ? [] : state.phase.name));
  }

  costAt(name: string): number | undefined {
    return this.world.view(name)?.spend().meshUsd;
  }

  get spentUsd(): number {
    return this.world.observed.reduce((sum, one) => (one.type === 'spent' ? addUsd(sum, one.usd) : sum), 0);
  }
}
