import {
  type Claim,
  type ClaimDefect,
  type ClaimHolder,
  type ClaimRef,
  type ClaimRequest,
  type ClaimResponse,
  type ClaimWrite,
  type ReceivedClaim,
  type ReceivedOpenTask,
  toOpenTask,
} from '../../../protocol/coordination/claim.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import { stampOf } from '../../../protocol/summary.ts';
import type { Repository } from '../../../protocol/task/repository.ts';
import { type CommandId, type CommitId, type MonoMs, monoMs, type WallMs } from '../../../protocol/values/ids.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';

export interface CachedClaim {
  /** What a compare-and-swap expects. Null if this peer has only heard of the holder. */
  readonly commit: CommitId | null;
  readonly holder: ClaimHolder | null;
  readonly ends: MessageOf<'claim'>['ends'];
  /** Kept whole, because a write must repeat also the tasks that this peer has not stored. */
  readonly open: readonly ReceivedOpenTask[];
  readonly writtenAt: WallMs;
  readonly defect?: ClaimDefect;
  readonly hasUnreadableEnds?: boolean;
  /** When this peer first saw the holder's last write. Expiry counts from here, so the PCs' clocks need not agree. */
  seenAt: MonoMs;
  isExpired?: boolean;
}

type OutgoingClaim = Omit<Claim, 'open'> & Pick<CachedClaim, 'open'>;

/** Why work in a repository may be done twice. */
export type ClaimFault = Extract<ClaimResponse, { type: 'refused' }> | { readonly type: ClaimDefect };

const faultDisplayMs = 24 * 3_600_000;
/** A refusal may be a passing fault or a rule, so the delay before the next write doubles up to this limit. */
const maxRefusalBackoffMs = 3_600_000;

/**
 * This peer's copy of the claims in one repository. At most one request is in flight, so no response is older than the
 * copy. An outdated copy costs a conflict and a read, because every write is a compare-and-swap.
 */
export class ClaimCache {
  readonly repository: Repository;
  readonly claims = new Map<string, CachedClaim>();
  /** Set while the copy is known to be outdated. The next request is then a read. */
  isStale = false;
  readonly #config: CoreConfig;
  #inFlight: ClaimRequest | null = null;
  #outgoing: OutgoingClaim | null = null;
  #isUnreadSinceWake = false;
  #readAt = -Infinity;
  #failedAt = -Infinity;
  #fault: (ClaimFault & { readonly at: MonoMs }) | null = null;
  #refusalCount = 0;
  #isReadWanted = false;
  #hasReadFailed = false;
  /** The commands that wait for the next read, and for the one in flight. */
  readonly #queuedReaders: CommandId[] = [];
  #readers: readonly CommandId[] = [];

  constructor(repository: Repository, config: CoreConfig) {
    this.repository = repository;
    this.#config = config;
  }

  get isBusy(): boolean {
    return this.#inFlight !== null;
  }

  get isReadWanted(): boolean {
    return this.#isReadWanted;
  }

  get hasReadFailed(): boolean {
    return this.#hasReadFailed;
  }

  get isUnreadSinceWake(): boolean {
    return this.#isUnreadSinceWake;
  }

  faultAt(now: MonoMs): ClaimFault | null {
    return this.#fault !== null && now - this.#fault.at < faultDisplayMs ? this.#fault : null;
  }

  isRefused(now: MonoMs): boolean {
    const backoffMs = this.#config.timing.claimReadIntervalMs * 2 ** (this.#refusalCount - 1);
    return this.#fault?.type === 'refused' && now - this.#fault.at < Math.min(backoffMs, maxRefusalBackoffMs);
  }

  isBackingOff(now: MonoMs): boolean {
    return now - this.#failedAt < this.#config.timing.claimReadIntervalMs;
  }

  /** The monotonic clock may have stood still, so nothing that it has measured counts. */
  onWake(): void {
    this.#isUnreadSinceWake = true;
    this.isStale = true;
    this.#readAt = -Infinity;
    this.#failedAt = -Infinity;
    for (const claim of this.claims.values()) if (this.#isOwn(claim)) claim.seenAt = monoMs(-Infinity);
  }

  /** Asks for a read, unless the last one has ended within `maxAgeMs`. `reader` gets a reply after it. */
  refresh(maxAgeMs: number, reader: CommandId | null, step: Step): void {
    const isFresh = step.monoMs - this.#readAt < maxAgeMs;
    if (reader === null) this.#isReadWanted ||= !isFresh && this.#inFlight?.type !== 'read';
    else if (isFresh) step.reply(reader, { type: 'claims-read' });
    else {
      this.#isReadWanted = true;
      this.#queuedReaders.push(reader);
    }
  }

  read(step: Step): void {
    this.#isReadWanted = false;
    this.isStale = false;
    this.#readers = this.#queuedReaders.splice(0);
    this.#send({ type: 'read', knownCommits: [...this.claims.values()].flatMap(({ commit }) => commit ?? []) }, step);
  }

  write(name: string, outgoing: OutgoingClaim | null, step: Step): void {
    this.#outgoing = outgoing;
    const claim = outgoing && { ...outgoing, open: outgoing.open.map(toOpenTask) };
    this.#send({ type: 'write', name, expected: this.claims.get(name)?.commit ?? null, claim }, step);
  }

  /** Applies the response, and returns its request. */
  onResponse(response: ClaimResponse, step: Step): ClaimRequest | null {
    const request = this.#inFlight;
    this.#inFlight = null;
    this.#failedAt = response.type === 'unreachable' ? step.monoMs : -Infinity;
    if (request?.type === 'read') {
      this.#readAt = step.monoMs;
      this.#hasReadFailed = response.type !== 'read';
      for (const reader of this.#readers) step.reply(reader, { type: 'claims-read' });
    }
    switch (response.type) {
      case 'read':
        this.#onRead(response.refs, step);
        break;
      case 'written':
        if (request?.type === 'write') this.#onWritten(request, response.commit, step);
        break;
      case 'conflict':
        this.isStale = true;
        break;
      case 'refused':
        // A server may accept claims, and only forbid deleting them.
        if (request?.type === 'write' && request.claim === null) this.#postponeDeletions(step);
        else this.#onRefused(response, step);
        break;
      case 'unreachable':
        this.isStale = true;
        if (request?.type === 'read') this.#postponeExpiry(step);
    }
    return request;
  }

  /** C3: a write of another PC, such as one that adds a note, says nothing about the holder, and leaves the expiry alone. */
  store(name: string, claim: Omit<CachedClaim, 'seenAt' | 'isExpired'>, { monoMs }: Step): void {
    const cached = this.claims.get(name);
    const { peer, renewedAt } = claim.holder ?? {};
    const isUnrenewed =
      renewedAt !== undefined && cached?.holder?.renewedAt === renewedAt && cached.holder.peer === peer;
    this.claims.set(name, { ...claim, seenAt: isUnrenewed ? cached.seenAt : monoMs });
  }

  #send(request: ClaimRequest, step: Step): void {
    this.#inFlight = request;
    step.requestClaims(this.repository, request);
  }

  #onRead(refs: readonly ClaimRef[], step: Step): void {
    // The copy is stale again if the read began before the sleep.
    this.#isUnreadSinceWake &&= this.isStale;
    const names = new Set(refs.map(({ name }) => name));
    for (const name of this.claims.keys()) if (!names.has(name)) this.claims.delete(name);
    for (const { name, commit, content } of refs) {
      const cached = this.claims.get(name);
      if (content !== undefined) this.#set(name, commit, content, step);
      else if (cached !== undefined && !this.#isOwn(cached))
        cached.isExpired ||= step.monoMs - cached.seenAt >= this.#config.timing.claimTtlMs;
    }
  }

  #onWritten({ name }: ClaimWrite, commit: CommitId | null, step: Step): void {
    const claim = this.#outgoing;
    if (claim === null || commit === null) return void this.claims.delete(name);
    if (this.#fault?.type === 'refused') this.#fault = null;
    const defect = this.claims.get(name)?.defect;
    if (defect !== undefined) this.#fault = { type: defect, at: step.monoMs };
    this.#set(name, commit, { writtenAt: step.wallMs, claim }, step);
  }

  #set(
    name: string,
    commit: CommitId,
    { writtenAt, claim }: { readonly writtenAt: WallMs; readonly claim: OutgoingClaim | ReceivedClaim | ClaimDefect },
    step: Step,
  ): void {
    const ref = { commit, writtenAt };
    if (typeof claim === 'string')
      return this.store(name, { ...ref, holder: null, ends: [], open: [], defect: claim }, step);
    const ends = claim.ends.map(({ summary: { task, state, version } }) => ({ task, stamp: stampOf(state, version) }));
    const { holder, open = [], hasUnreadableEnds = false } = claim;
    this.store(name, { ...ref, holder, ends, open, hasUnreadableEnds }, step);
  }

  #onRefused(refusal: ClaimFault, step: Step): void {
    // The first reason stays, so that the log reports the refusal once.
    const earlier = this.#fault?.type === 'refused' ? this.#fault : null;
    this.#refusalCount = earlier === null ? 1 : this.#refusalCount + 1;
    this.#fault = { ...(earlier ?? refusal), at: step.monoMs };
  }

  /** The holders may be unable to renew as well, so they get three tries after an outage (C8). */
  #postponeExpiry(step: Step): void {
    const { claimTtlMs, claimReadIntervalMs } = this.#config.timing;
    const earliest = step.monoMs - claimTtlMs + 3 * claimReadIntervalMs;
    for (const claim of this.claims.values())
      if (!this.#isOwn(claim)) claim.seenAt = monoMs(Math.max(claim.seenAt, earliest));
  }

  #postponeDeletions({ wallMs }: Step): void {
    for (const [name, claim] of this.claims) this.claims.set(name, { ...claim, writtenAt: wallMs });
  }

  #isOwn({ holder }: CachedClaim): boolean {
    return holder?.peer === this.#config.self;
  }
}
