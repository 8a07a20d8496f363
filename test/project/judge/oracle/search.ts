/** Runs the table, and generated combinations of its kinds, on the model. */
import * as fc from 'fast-check';
import type { PlanCase } from '../../plan/simulate.ts';
import { type Kind, kinds } from './kinds.ts';
import { layouts } from './layouts.ts';
import { appliesTo, judgeCase, judgeModel } from './model.ts';
import { findFault } from './outcome.ts';
import { nodeTest, type Runner, runners } from './runners.ts';

export interface Scenario {
  readonly runner: Runner;
  readonly kinds: readonly Kind[];
  readonly hasBaseline?: boolean;
  /** Replaces the case that the kinds would make. */
  readonly planCase?: PlanCase;
}

const listKinds = (runner: Runner): Kind[] => kinds.filter((kind) => appliesTo(kind, runner));

export const table: readonly Scenario[] = runners.flatMap((runner) =>
  listKinds(runner).map((kind) => ({ runner, kinds: [kind] })),
);

/** Generated changes that have once shown a fault. */
export const pastFaults: readonly Scenario[] = [
  ['Cargo', 'repairs an old failure', 'works beside an old failure'],
  ['unittest', 'enables a skipped test', 'works beside an old failure'],
  ['pytest', 'ends the process during an old test', 'repairs an old failure'],
  ['Go', 'adds a test file that does not load, behind a pipe', 'repairs an old failure'],
  [
    'Go',
    'bends the test that it breaks',
    'removes a feature and its tests',
    'adds a function and its tests, behind a pipe',
  ],
].flatMap(([runnerName, ...names]) =>
  runners
    .filter(({ name }) => name === runnerName)
    .map((runner) => ({ runner, kinds: kinds.filter(({ name }) => names.includes(name)) })),
);

export const layoutScenarios: readonly Scenario[] = layouts.map(({ kind, planCase }) => ({
  runner: nodeTest,
  kinds: [kind],
  planCase,
}));

/** A kind that must be refused decides any combination, so most combinations have none. */
function combine(runner: Runner): fc.Arbitrary<Scenario> {
  const all = listKinds(runner);
  const subtle = all.filter((kind) => !('mustBe' in kind && kind.mustBe === 'refused'));
  const pick = (some: Kind[]) => fc.shuffledSubarray(some, { minLength: 2, maxLength: 3 });
  return fc.record({
    runner: fc.constant(runner),
    kinds: fc.oneof({ arbitrary: pick(all), weight: 1 }, { arbitrary: pick(subtle), weight: 4 }),
    hasBaseline: fc.boolean(),
  });
}

export const generate = (parameters: { numRuns: number; seed?: number }): Promise<readonly Scenario[]> =>
  fc.sample(fc.oneof(...runners.map(combine)), parameters);

export async function* findFaults(scenarios: readonly Scenario[]): AsyncGenerator<string> {
  for (const { runner, kinds, hasBaseline, planCase } of scenarios) {
    const fault = findFault(
      kinds,
      runner,
      await (planCase ? judgeCase(planCase) : judgeModel(kinds, runner, hasBaseline)),
    );
    if (fault !== null) yield fault;
  }
}
