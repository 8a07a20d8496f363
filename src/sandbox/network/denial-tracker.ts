import { mayBeDatabase } from '../../base/service-address.ts';
import { configAddCommand } from '../../base/user-input/config-command.ts';
import type { OnDenied } from '../sandbox.ts';
import type { DeniedError } from './dial.ts';

const maxDenials = 50;

/**
 * Chromium asks these for updates, the time, dictionaries and hints, whatever page it opens, and `codex exec-server` for its
 * feature flags. No option stops all of that. They stay blocked, but nobody is advised to allow them.
 */
const unneededHostPattern =
  /^(?:(?:clients2|android\.clients)\.google|(?:update|content-autofill|optimizationguide-pa)\.googleapis|redirector\.gvt1|ab\.chatgpt)\.com(?::|$)/;

export class DenialTracker {
  readonly #onDenied: OnDenied;
  readonly #reportedTargets = new Set<string>();
  readonly #blockedHosts = new Set<string>();

  constructor(onDenied: OnDenied) {
    this.#onDenied = onDenied;
  }

  /** Reports each target only once, because agents retry often. */
  report(target: string, { message, missingEntry }: DeniedError): void {
    if (this.#blockedHosts.size < maxDenials) this.#blockedHosts.add(missingEntry);
    if (unneededHostPattern.test(target)) return;
    if (this.#reportedTargets.has(target) || this.#reportedTargets.size >= maxDenials) return;
    this.#reportedTargets.add(target);
    const advice = mayBeDatabase(missingEntry)
      ? 'if it is a database, declare it in .peer/checks.yml'
      : `to allow it, run \`${configAddCommand('allowHosts', [missingEntry])}\``;
    this.#onDenied(`not allowed: the network, ${target}: ${message}; ${advice}`);
  }

  /** Call this when a new command starts. */
  clearBlockedHosts(): void {
    this.#blockedHosts.clear();
  }

  /**
   * Returns the `allowHosts` entries that would have allowed the connections blocked since the last command started.
   */
  blockedHosts(): readonly string[] {
    return [...this.#blockedHosts];
  }
}
