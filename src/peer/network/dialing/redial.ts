import { spawn } from '../../../base/supervisor.ts';
import { Backoff } from './backoff.ts';

/** Tries one target once. Rejects if there is no connection. */
export type DialPeer = (target: string, addresses: readonly string[]) => Promise<void>;

const firstRetryMs = 250;
/** When a cable is plugged in again, the peers behind it are reconnected within 5 s, even without an announcement. */
const lastRetryMs = 3_000;
/**
 * A target that was missing for longer is off, or on another network. Its address may even belong to a stranger's device
 * by now. It is tried rarely, until something shows that it may be back.
 */
const patientMs = 2 * 60_000;
/** A peer whose process has ended dials the others at its next start. This covers a restart. */
const endedPatientMs = 15_000;
const rareRetryMs = 60_000;
/** Anybody on the local network can announce peers that do not exist. */
const targetsKept = 500;
/** Addresses kept per target. A PC with many containers and virtual machines can have this many. */
const addressesKept = 32;

interface Entry {
  readonly target: string;
  readonly backoff: Backoff;
  /** Newest first. */
  addresses: readonly string[];
  /** The address that worked last. */
  confirmed: string | null;
  wanted: boolean;
  /** Since when it is wanted, as far as this peer knows. */
  wantedAt: number;
  /** Its process has ended since it was last connected. */
  hasEnded: boolean;
  dialling: boolean;
  heldUntil: number;
  timer: NodeJS.Timeout | null;
  /** When the timer fires. */
  dueAt: number;
}

/**
 * Remembers the addresses of each target (a peer or an address without a peer id), and dials the wanted ones forever
 * with back-off. A PC that was off for a week is reconnected within seconds of its return, because it dials the others
 * or is announced.
 */
export class Redial {
  private readonly dial: DialPeer;
  private readonly entries = new Map<string, Entry>();
  private running = false;

  constructor(dial: DialPeer) {
    this.dial = dial;
  }

  /** Returns true if an address was new. */
  learn(target: string, addresses: readonly string[]): boolean {
    if (!this.entries.has(target) && this.entries.size >= targetsKept) return false;
    const entry = this.entry(target);
    const isNew = addresses.some((address) => !entry.addresses.includes(address));
    entry.addresses = [...new Set([...addresses, ...entry.addresses])].slice(0, addressesKept);
    return isNew;
  }

  /** A connection to this address succeeded, so it will be tried first. */
  confirm(target: string, address: string): void {
    this.learn(target, [address]);
    this.entry(target).confirmed = address;
  }

  /** The address that worked last comes first. */
  addresses(target: string): readonly string[] {
    const { addresses = [], confirmed = null } = this.entries.get(target) ?? {};
    return confirmed === null ? addresses : [confirmed, ...addresses.filter((one) => one !== confirmed)];
  }

  /** The target seems to be up but is not connected. Dials it after `afterMs` and resets the back-off. */
  want(target: string, afterMs = 0): void {
    const entry = this.entries.get(target);
    if (entry === undefined) return;
    entry.wanted = true;
    entry.wantedAt = performance.now();
    entry.backoff.reset();
    // A burst of announcements must not delay the dial repeatedly.
    const isSooner = entry.timer === null || performance.now() + afterMs < entry.dueAt;
    if (!entry.dialling && isSooner) this.schedule(entry, afterMs);
  }

  /** The target has not merely become unreachable, so it is soon tried only rarely. */
  ended(target: string): void {
    const entry = this.entries.get(target);
    if (entry?.wanted) entry.hasEnded = true;
  }

  /** The network has changed, so missing targets may be reachable again. */
  wantMissing(): void {
    for (const { target, wanted, backoff } of this.entries.values())
      if (wanted && backoff.hasFailed()) this.want(target);
  }

  /** The target is connected, so it need not be dialled. */
  satisfied(target: string): void {
    const entry = this.entries.get(target);
    if (entry === undefined) return;
    entry.wanted = false;
    entry.hasEnded = false;
    entry.backoff.reset();
    clearTimer(entry);
  }

  /** Does not dial the target for this long, even if it is announced again. */
  hold(target: string, forMs: number): void {
    const entry = this.entry(target);
    entry.heldUntil = performance.now() + forMs;
    if (entry.timer !== null) this.schedule(entry, forMs);
  }

  forget(target: string): void {
    this.satisfied(target);
    this.entries.delete(target);
  }

  /** Nothing is dialled before this call. */
  start(): void {
    this.running = true;
    for (const entry of this.entries.values()) if (entry.wanted) this.schedule(entry, 0);
  }

  stop(): void {
    this.running = false;
    for (const entry of this.entries.values()) clearTimer(entry);
  }

  private entry(target: string): Entry {
    const known = this.entries.get(target);
    if (known !== undefined) return known;
    const entry: Entry = {
      target,
      backoff: new Backoff(firstRetryMs, lastRetryMs),
      addresses: [],
      confirmed: null,
      wanted: false,
      wantedAt: 0,
      hasEnded: false,
      dialling: false,
      heldUntil: 0,
      timer: null,
      dueAt: 0,
    };
    this.entries.set(target, entry);
    return entry;
  }

  private schedule(entry: Entry, afterMs: number): void {
    clearTimer(entry);
    if (!this.running || entry.addresses.length === 0) return;
    const delayMs = Math.max(afterMs, entry.heldUntil - performance.now());
    entry.dueAt = performance.now() + delayMs;
    if (delayMs <= 0) spawn('dialling a peer', () => this.try(entry));
    else entry.timer = setTimeout(() => spawn('dialling a peer', () => this.try(entry)), delayMs);
  }

  private async try(entry: Entry): Promise<void> {
    entry.timer = null;
    entry.dialling = true;
    const connected = await this.dial(entry.target, this.addresses(entry.target)).then(
      () => true,
      () => false,
    );
    entry.dialling = false;
    if (connected) this.satisfied(entry.target);
    else if (entry.wanted && this.entries.get(entry.target) === entry) this.schedule(entry, pauseMs(entry));
  }
}

function pauseMs({ backoff, wantedAt, hasEnded }: Entry): number {
  const soonMs = backoff.nextMs();
  return performance.now() - wantedAt < (hasEnded ? endedPatientMs : patientMs)
    ? soonMs
    : (soonMs / lastRetryMs) * rareRetryMs;
}

function clearTimer(entry: Entry): void {
  if (entry.timer !== null) clearTimeout(entry.timer);
  entry.timer = null;
}
