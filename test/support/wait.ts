import { setTimeout as delay } from 'node:timers/promises';

/** On a busy machine, the start of a peer may take fifty times as long as usual. */
export const longPatienceMs = 600_000;
/** The demo and the benchmarks also wait with this file, but they do not run in Vitest. */
const isAttendedTest = 'VITEST' in process.env && !('CI' in process.env || 'LONG_RUN' in process.env);

/**
 * How long to wait for a condition. Deadlines only end tests that hang, so this is the only one, for short and long waits.
 * A person who works on a test hears of a failure within a minute. TEST_PATIENCE_MS sets another time.
 */
export const patientMs = Number(process.env.TEST_PATIENCE_MS ?? (isAttendedTest ? 60_000 : longPatienceMs));

/** Vitest's limits. They are longer than `patientMs`, because its error says what the test has waited for. */
export const testLimits = { testTimeout: 3_600_000, hookTimeout: 3_600_000 };

/** The real time, even in a test that stops the clock. */
const now = performance.now.bind(performance);

/** One for each process that must stay alive. It returns how the process died, or null. */
export const livenessChecks = new Set<() => string | null>();

/** Reports each death once, so that it fails one test and not all later ones. */
function requireAlive(what: string, cause?: unknown): void {
  for (const check of livenessChecks) {
    const death = check();
    if (death === null) continue;
    livenessChecks.delete(check);
    throw new Error(`while waiting for "${what}": ${death}`, { cause });
  }
}

/**
 * Polls until the condition returns something other than null, undefined or false.
 * @throws at once if a peer has died. Also after `patientMs`, with what it waited for and the last result.
 */
export async function waitFor<T>(
  what: string,
  condition: () => T | null | undefined | false | Promise<T | null | undefined | false>,
  lastSeen: () => unknown = () => '',
): Promise<T> {
  const end = now() + patientMs;
  // Each poll takes time from the peer that answers it, so the pauses grow in a long wait.
  for (let pauseMs = 10; ; pauseMs = Math.min(pauseMs * 1.3, 100)) {
    try {
      const value = await condition();
      if (value !== null && value !== undefined && value !== false) return value;
    } catch (error) {
      requireAlive(what, error);
      throw error;
    }
    requireAlive(what);
    if (now() > end) {
      const seen = await lastSeen();
      throw new Error(`not within ${patientMs} ms: ${what}\nlast seen: ${JSON.stringify(seen, null, 1)}`);
    }
    await delay(pauseMs);
  }
}
