import { hash } from 'node:crypto';
import { connectMesh } from '../../../../src/daemon/watching/connect-mesh.ts';
import type { Account } from '../../../../src/forge/tracker.ts';
import type { PeerService } from '../../../../src/peer/service.ts';
import { mayHaveParts } from '../../../../src/protocol/parts/orders.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { isRecheck } from '../../../../src/protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../../../src/protocol/watching/watch.ts';
import { changeRestriction } from '../../../../src/watch/commands/access/restriction.ts';
import { explainIssue } from '../../../../src/watch/intake/explain.ts';
import { alpha } from '../../../peer/control/fake-service.ts';
import { Random } from '../../../sim/random.ts';
import type { Fate } from '../agents.ts';
import { type MemoryForge, repository } from '../forge.ts';
import { Mesh } from '../mesh.ts';
import type { Wire } from '../network.ts';
import { type Pc, startPc } from '../pc.ts';
import { envOf } from '../seams.ts';
import { openForgeAs, type Write } from './accounts.ts';

interface Surroundings {
  readonly forge: MemoryForge;
  readonly wire: Wire;
  readonly random: Random;
  readonly tell: (line: string) => void;
  readonly onBug: (error: unknown) => void;
}

/** Agents propose parts for an issue with this title. */
export const largeTitle = 'A large change';
const planWithParts = '## Part 1: Add the sum\nWrite it.\n\n## Part 2: Add the mean\nAfter: 1\nWrite it.';

/** One person's mesh of one PC, whose watch begins with `--only-from me`. */
export class OwnedMesh {
  readonly owner: Account;
  readonly mesh: Mesh;
  readonly writes: Write[] = [];
  readonly fates: Fate[] = [];
  readonly heard = new Set<string>();
  /** Whose requests count now, as the owner understands it. Null for everybody with write access. */
  listed: readonly Account[] | null = null;
  bots: readonly Account[] = [];
  #watch: Watch;
  #pc: Pc | null = null;
  readonly #world: Surroundings;

  constructor(owner: Account, world: Surroundings) {
    const { forge, random, onBug } = world;
    this.owner = owner;
    this.#world = world;
    this.#watch = { ...repository, label: 'peer', bots: [], budgetUsd: null, id: 1, since: forge.now() };
    const propose = ({ body }: Task): string | null =>
      body.title === largeTitle && mayHaveParts(body, [{ watch: this.#watch }]) ? planWithParts : null;
    const { fates, heard } = this;
    const secret = hash('sha1', owner.login).slice(0, 8);
    const agentWorld = {
      forge,
      server: this.#openForge(world.wire),
      random,
      secret,
      fates,
      heard,
      propose,
      tell: this.#tell,
    };
    this.mesh = new Mesh(agentWorld, new Random(owner.id), null, onBug);
    this.list([owner]);
  }

  /** The tasks for which an agent may run, oldest first. */
  get agentTasks(): readonly Task[] {
    return [...this.mesh.archive.values()]
      .map(({ task }) => task)
      .filter(({ body }) => !isRecheck(body) && body.order === undefined);
  }

  /** Sets `--only-from` and `--allow-bot`. The command takes a second. An empty list is `--no-only-from`. */
  list(people: readonly Account[], bots = this.bots): void {
    const logins = people.map(({ login }) => login);
    const nextSecond = wallMs(this.#world.forge.now() + 1_000);
    this.#tell(`lists ${[...logins, ...bots.map(({ login }) => login)].join(', ') || 'everybody'}`);
    const allowed = bots.map(({ login, id }) => ({ login, id }));
    this.#watch = { ...this.#watch, ...changeRestriction(this.#watch, logins, allowed, nextSecond) };
    [this.listed, this.bots] = [people.length === 0 ? null : people, bots];
    this.#pc?.onPollerChange();
  }

  /** Starts the PC's process, or starts it anew. */
  async start(): Promise<void> {
    this.stop();
    const { wire, onBug } = this.#world;
    const options = { name: 'the PC', pollMs: 30_000, onNotice: null, tell: this.#tell, wire, onBug };
    this.#tell('starts');
    this.#pc = await startPc({ ...options, service: this.#service(), openForge: this.#openForge });
    this.#pc.onPollerChange();
  }

  stop(): void {
    this.#pc?.kill();
    this.#pc = null;
  }

  /** What `peer task` shows. */
  explain(number: number) {
    const server = this.#openForge(this.#world.wire);
    const mesh = connectMesh(envOf(server), this.#service(), () => {});
    return explainIssue(server.repository(repository), this.#watch, mesh, number, this.#world.forge.now);
  }

  #tell = (line: string): void => this.#world.tell(`the mesh of ${this.owner.login}: ${line}`);

  #openForge = (wire: Wire) =>
    openForgeAs(this.owner, this.#world.forge, wire, (write) => {
      this.writes.push(write);
      this.#tell(`${write.type} ${write.comment ?? ''} on #${write.place} ${write.body ?? ''}`);
    });

  #service(): PeerService {
    const watches = () => [{ key: watchKeyOf(this.#watch), watch: this.#watch, poller: null, isOurs: true }];
    const { sendCommand, subscribe } = this.mesh;
    const view = () => Object.assign(this.mesh.view(), { watches });
    return { self: alpha, startedAt: new Date(), view, sendCommand, subscribe } as Partial<PeerService> as PeerService;
  }
}
