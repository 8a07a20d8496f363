import { messageOf } from '../../src/base/exit.ts';

/** The forge or the mesh has not done what a step expects. */
export class StepFailure extends Error {
  readonly expected: string;
  readonly seen: string;

  constructor(expected: string, seen: string) {
    super(`expected ${expected}, saw ${seen}`);
    this.expected = expected;
    this.seen = seen;
  }
}

/** A step cannot be done with what the user has. The message is the cause. */
export class StepSkip extends Error {
  readonly remedy: string;

  constructor(cause: string, remedy: string) {
    super(cause);
    this.remedy = remedy;
  }
}

export interface Step<Input, Output = void> {
  readonly name: string;
  /** What the step expects as a whole. It is shown if a request or a command fails. */
  readonly goal: string;
  /** Returns what it has seen, and what later steps need. @throws StepFailure, StepSkip or any other error. */
  run(input: Input): Promise<Passed<Output>>;
}

type Passed<Output> = { readonly seen: string } & (undefined extends Output
  ? { readonly output?: Output }
  : { readonly output: Output });

type Ending =
  | { readonly outcome: 'passed'; readonly seen: string }
  | { readonly outcome: 'failed'; readonly expected: string; readonly seen: string }
  | { readonly outcome: 'skipped'; readonly cause: string; readonly remedy: string }
  | { readonly outcome: 'not run'; readonly cause: string };

export type StepResult = Ending & { readonly name: string; readonly durationMs: number };

/** The input of a step, or the name of the earlier step that should have provided it. */
export type Prerequisite<Value> = { readonly value: Value } | { readonly blockedBy: string };

const interrupted: Ending = { outcome: 'not run', cause: 'the test was interrupted' };

/** Runs steps one at a time, and keeps their results. */
export class StepRunner {
  readonly results: StepResult[] = [];
  readonly signal: AbortSignal;
  readonly #onResult: (result: StepResult) => void;
  readonly #interruption = Promise.withResolvers<null>();

  constructor(signal: AbortSignal, onResult: (result: StepResult) => void) {
    this.signal = signal;
    this.#onResult = onResult;
    signal.addEventListener('abort', () => this.#interruption.resolve(null));
  }

  /** Never throws. */
  async run<Input, Output>(step: Step<Input, Output>, input: Prerequisite<Input>): Promise<Prerequisite<Output>> {
    const startedAt = performance.now();
    const end = (ending: Ending, blockedBy = step.name) => {
      const result = { ...ending, name: step.name, durationMs: performance.now() - startedAt };
      this.results.push(result);
      this.#onResult(result);
      return { blockedBy };
    };
    if (this.signal.aborted) return end(interrupted);
    if ('blockedBy' in input)
      return end({ outcome: 'not run', cause: `it needs the step "${input.blockedBy}"` }, input.blockedBy);
    try {
      const passed = await Promise.race([step.run(input.value), this.#interruption.promise]);
      if (passed === null) return end(interrupted);
      end({ outcome: 'passed', seen: passed.seen });
      return { value: passed.output as Output };
    } catch (error) {
      if (error instanceof StepSkip) return end({ outcome: 'skipped', cause: error.message, remedy: error.remedy });
      const { expected, seen } = error instanceof StepFailure ? error : { expected: step.goal, seen: messageOf(error) };
      return end({ outcome: 'failed', expected, seen });
    }
  }
}
