import { messageOf } from '../../../src/base/exit.ts';
import type { RunOptions, Violation } from '../../../test/sim/result.ts';
import type { Invariant, Mutant } from './mutant.ts';
import { type Answer, MutantThread } from './thread.ts';

/** The options that all runs of a hunt share. */
export type HuntRun = Omit<RunOptions, 'seed' | 'onProgress'>;

export type Verdict =
  /** `text` is the oracle's message. */
  | { readonly type: 'caught'; readonly seed: number; readonly by: Invariant; readonly text: string }
  | { readonly type: 'survived'; readonly seeds: number }
  /** The mutant cannot be loaded, or it fails in a way that has nothing to do with its mistake. */
  | { readonly type: 'broken'; readonly seed: number; readonly error: string };

export interface Hunt {
  readonly run: HuntRun;
  readonly seeds: number;
  /** The module that a thread runs. See worker.ts. */
  readonly worker: URL;
  /** Ends every thread. Results that arrive later are ignored. */
  readonly signal: AbortSignal;
  readonly onSeed: (mutant: Mutant, seed: number) => void;
}

/** The runs of one mutant. Most are caught by the usual ones. */
export const runOf = ({ profile, beside, size }: Mutant, run: HuntRun): HuntRun => ({
  ...run,
  ...(profile && { profile }),
  ...(beside && { beside }),
  ...size,
});

/** Tries one seed after another until the mutant breaks one of the invariants that its mistake should break. */
export async function huntMutant(mutant: Mutant, { run, seeds, worker, signal, onSeed }: Hunt): Promise<Verdict> {
  const thread = new MutantThread(worker, mutant.edits);
  const stop = (): void => void thread.stop();
  signal.addEventListener('abort', stop);
  const { firstSeed = 1 } = mutant;
  let seed = firstSeed;
  try {
    for (; seed < firstSeed + seeds; seed += 1) {
      onSeed(mutant, seed);
      const verdict = verdictOn(mutant, seed, await thread.run({ ...runOf(mutant, run), seed }));
      if (verdict !== null) return verdict;
    }
    return { type: 'survived', seeds };
  } catch (error) {
    return { type: 'broken', seed, error: messageOf(error) };
  } finally {
    signal.removeEventListener('abort', stop);
    await thread.stop();
  }
}

/** The core's own checks throw these errors. Another seed may show the consequence that the check prevented. */
const isOwnFinding = (error: string): boolean => error.startsWith('bug: ');

function verdictOn({ breaks }: Mutant, seed: number, answer: Answer): Verdict | null {
  if (answer.type === 'threw') return isOwnFinding(answer.error) ? null : { type: 'broken', seed, error: answer.error };
  for (const { invariant, text } of answer.result.violations) {
    const by = breaks.find((one) => one === invariant);
    if (by !== undefined) return { type: 'caught', seed, by, text };
  }
  return null;
}

export interface Control {
  readonly seeds: number;
  readonly failing: readonly { readonly seed: number; readonly violations: readonly Violation[] }[];
}

const toCoreViolation = (text: string): Violation => ({ invariant: 'core', atMs: 0, text });

/** Runs the unchanged code with every seed that caught a mutant. If that fails too, the catch proves nothing. */
export async function control(runs: readonly RunOptions[], worker: URL): Promise<Control> {
  const thread = new MutantThread(worker, []);
  const failing: { seed: number; violations: readonly Violation[] }[] = [];
  let seeds = 0;
  for (const run of runs) {
    seeds += 1;
    try {
      const answer = await thread.run(run);
      const violations = answer.type === 'result' ? answer.result.violations : [toCoreViolation(answer.error)];
      if (violations.length > 0) failing.push({ seed: run.seed, violations });
    } catch (error) {
      // A thread that has failed runs no further seed.
      failing.push({ seed: run.seed, violations: [toCoreViolation(messageOf(error))] });
      break;
    }
  }
  await thread.stop();
  return { seeds, failing };
}
