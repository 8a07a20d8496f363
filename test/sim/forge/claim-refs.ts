import type { Effect } from '../../../src/peer/core/step/io.ts';
import type {
  Claim,
  ClaimDefect,
  ClaimHolder,
  ClaimRef,
  ClaimResponse,
  ReceivedClaim,
} from '../../../src/protocol/coordination/claim.ts';
import { formatRepository } from '../../../src/protocol/task/repository.ts';
import type { CommitId, WallMs } from '../../../src/protocol/values/ids.ts';
import { opened } from '../network/opened.ts';
import type { AgentHost } from '../pc/agents.ts';
import { lost, type Wire } from './wire.ts';

interface StoredClaim {
  readonly commit: CommitId;
  readonly writtenAt: WallMs;
  readonly claim: Claim | ClaimDefect;
}

/** The hidden refs of all repositories at the virtual git server. */
export class VirtualClaimRefs {
  /** What the server does with requests. One that `refuses` still answers reads. */
  mode: 'works' | 'refuses' | 'down' = 'works';
  readonly requestCounts = { read: 0, write: 0 };
  readonly #wire: Wire;
  readonly #repositories = new Map<string, Map<string, StoredClaim>>();
  #commits = 0;

  constructor(wire: Wire) {
    this.#wire = wire;
  }

  get claims(): readonly StoredClaim['claim'][] {
    return [...this.#repositories.values()].flatMap((refs) => [...refs.values()].map(({ claim }) => claim));
  }

  damageAll(claim: Claim | ClaimDefect): void {
    for (const refs of this.#repositories.values())
      for (const [name, ref] of refs) refs.set(name, { ...ref, commit: this.#newCommit(), claim });
  }

  killed(peer: string): void {
    this.#wire.killed(peer);
  }

  calmDown(): void {
    this.#wire.calmDown();
  }

  request(
    host: Pick<AgentHost, 'peer' | 'clocks' | 'isAsleep' | 'after'>,
    { repository, request }: Extract<Effect, { type: 'claim-request' }>,
    onWritten: (replaced: ClaimHolder | null, claim: Claim) => void,
    answer: (response: ClaimResponse) => void,
  ): void {
    this.requestCounts[request.type] += 1;
    const refs = this.#repositories.get(formatRepository(repository)) ?? new Map<string, StoredClaim>();
    this.#repositories.set(formatRepository(repository), refs);
    const carryOut = (): ClaimResponse => {
      if (this.mode === 'down') return { type: 'unreachable' };
      if (request.type === 'read') return { type: 'read', refs: list(refs, request.knownCommits) };
      if (this.mode === 'refuses') return { type: 'refused', reason: 'deny updating a hidden ref' };
      const { name, expected, claim } = request;
      const old = refs.get(name);
      if ((old?.commit ?? null) !== expected) return { type: 'conflict' };
      if (claim === null) refs.delete(name);
      else {
        refs.set(name, { commit: this.#newCommit(), writtenAt: host.clocks().wallMs, claim });
        onWritten(typeof old?.claim === 'object' ? old.claim.holder : null, claim);
      }
      return { type: 'written', commit: refs.get(name)?.commit ?? null };
    };
    this.#wire.request(host, request.type, carryOut, (result) =>
      answer(result === lost ? { type: 'unreachable' } : result),
    );
  }

  #newCommit(): CommitId {
    this.#commits += 1;
    return this.#commits.toString(16).padStart(40, '0') as CommitId;
  }
}

const list = (refs: ReadonlyMap<string, StoredClaim>, knownCommits: readonly CommitId[]): readonly ClaimRef[] =>
  [...refs].map(([name, { commit, writtenAt, claim }]) =>
    knownCommits.includes(commit) ? { name, commit } : { name, commit, content: { writtenAt, claim: received(claim) } },
  );

const received = (claim: Claim | ClaimDefect): ReceivedClaim | ClaimDefect =>
  typeof claim === 'string'
    ? claim
    : {
        ...claim,
        ends: claim.ends.map(({ record, summary }) => ({ task: opened(record), summary })),
        open: claim.open?.map(({ record, ...rest }) => ({ task: opened(record), ...rest })),
      };
