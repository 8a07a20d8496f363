import type { ResultDetails } from '../result-details.ts';
import type { ResultFacts } from '../result-facts.ts';
import { checkIdOf } from '../task/findings.ts';
import { awaitsAuthorCode } from '../watching/merging.ts';

type Detailed = ResultFacts & { readonly details?: ResultDetails; readonly oldFailures?: unknown };

/**
 * Gives a stored result of 0.10.0 the wait that this version would have published. That release names a borrowed
 * command without a result only in the details. If this PC has missed them, the result stays unverified, as on that PC.
 */
export function withOlderWait<T extends Detailed>(json: T): T | Omit<T, 'oldFailures' | 'failedTests'> {
  const { oldFailures, failedTests, ...result } = json;
  const { testProblem, failedTests: _, settings: { borrowed, ...settings } = {}, ...details } = json.details ?? {};
  if (borrowed === undefined || borrowed.hasPassed || borrowed.whyNoWait !== undefined) return json;
  // The change may be the first to call that host, and must then not get to a PC that allows it.
  if (json.testProblem?.code === 'blocked-host') return json;
  const { command, from } = borrowed;
  const id = checkIdOf(command);
  return {
    ...result,
    verified: false,
    testProblem: { code: awaitsAuthorCode, subject: command },
    awaitedCommands: [id],
    details: { ...details, settings: { ...settings, borrowed, awaited: [{ id, command, from }] } },
  };
}
