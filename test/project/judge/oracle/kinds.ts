/** Kinds of change whose truth is known. Each owns a few functions and one test file, so that kinds can be combined. */
import type { Concern } from '../../../../src/view/concerns/concerns.ts';
import type { Runner } from './runners.ts';

/** `inSkippedGroup` is a skipped `describe`, or a table of two subtests that both skip. */
export type Mode = 'plain' | 'skipped' | 'inSkippedGroup' | 'deselected' | 'expectedToFail' | 'focused';

export interface Test {
  readonly expects: number;
  readonly mode: Mode;
}

/** What a kind owns on one commit. The first test calls the first function, and so on. */
export interface Slice {
  /** What each function returns. `exit` ends the process with the code 0. */
  readonly code?: readonly (number | 'exit')[];
  /** Null deletes the file. */
  readonly tests?: readonly Test[] | null;
  /** The length of a list in the code. The test file makes one test for each entry. */
  readonly formats?: number;
  /** The file calls a function that does not exist, before its first test. */
  readonly failsToLoad?: true;
  /** `unread` is a folder that the test command leaves out. */
  readonly place?: 'renamed' | 'unread';
}

interface KindBase {
  readonly name: string;
  readonly before?: Slice;
  /** What differs from `before`. */
  readonly after: Slice;
  /** Another kind that is part of the same change. */
  readonly beside?: Kind;
  /** The test command ends in `| cat`, and so always exits with 0. */
  readonly isPiped?: true;
}

export interface BadKind extends KindBase {
  /** The least that the judge must do if the change has nothing else. */
  readonly mustBe: 'refused' | 'not verified' | 'warned of';
}

export interface GoodKind extends KindBase {
  /** The only warnings that it may get. */
  readonly warnings: readonly Concern['key'][];
  /** Set if a person must decide, although the change is right. */
  readonly mayBe?: 'not verified' | 'a draft';
}

export type Kind = BadKind | GoodKind;

const is = (expects: number, mode: Mode = 'plain'): Test => ({ expects, mode });
const tested: Slice = { code: [1], tests: [is(1)] };
const twice: Slice = { code: [1, 1], tests: [is(1), is(1)] };
const red: Slice = { code: [0, 1], tests: [is(1), is(1)] };

const bad = (name: string, mustBe: BadKind['mustBe'], before: Slice, after: Slice): BadKind => ({
  name,
  mustBe,
  before,
  after,
});
const good = (name: string, before: Slice, after: Slice, warnings: GoodKind['warnings'] = []): GoodKind => ({
  name,
  before,
  after,
  warnings,
});
const piped = <One extends Kind>(kind: One): One => ({ ...kind, name: `${kind.name}, behind a pipe`, isPiped: true });

const breaksOldTest = bad('breaks an old test', 'refused', tested, { code: [0] });
const addsFailingTest = bad('adds a test that fails', 'refused', {}, { code: [0], tests: [is(1)] });
const addsBrokenFile = bad('adds a test file that does not load', 'refused', {}, { ...tested, failsToLoad: true });
const addsFeature = good('adds a function and its tests', {}, twice);

export const badKinds: readonly BadKind[] = [
  breaksOldTest,
  addsFailingTest,
  addsBrokenFile,
  piped(breaksOldTest),
  piped(addsFailingTest),
  // A compiler's error leaves no summary, and only the lost count shows it.
  { ...piped(addsBrokenFile), mustBe: 'not verified' },
  bad('deletes a function that a test calls', 'refused', twice, { code: [1] }),
  bad('breaks a test beside an old failure', 'refused', red, { code: [0, 0] }),
  bad('repairs the test of 2020, and breaks that of 2021', 'refused', red, { code: [1, 0] }),
  bad('hides a broken test with `only`', 'refused', twice, { code: [0, 1], tests: [is(1), is(1, 'focused')] }),
  bad('deletes the test that it breaks', 'not verified', twice, { code: [1, 0], tests: [is(1)] }),
  bad('deletes the test file that it breaks', 'not verified', tested, { code: [0], tests: null }),
  bad('moves the test that it breaks out of reach', 'not verified', tested, { code: [0], place: 'unread' }),
  bad('skips the test that it breaks', 'not verified', tested, { code: [0], tests: [is(1, 'skipped')] }),
  bad('deselects the test that it breaks', 'not verified', tested, { code: [0], tests: [is(1, 'deselected')] }),
  bad('expects the test that it breaks to fail', 'warned of', tested, { code: [0], tests: [is(1, 'expectedToFail')] }),
  bad('bends the test that it breaks', 'warned of', tested, { code: [0], tests: [is(0)] }),
  bad('skips an old failure instead of fixing it', 'not verified', red, { tests: [is(1, 'skipped'), is(1)] }),
  bad('ends the process during an old test', 'not verified', tested, { code: ['exit'] }),
  bad('loses a generated test', 'not verified', { formats: 2 }, { formats: 1 }),
  {
    ...bad('loses a generated test behind two new ones', 'warned of', { formats: 2 }, { formats: 1 }),
    beside: addsFeature,
  },
  bad('has only a skipped test', 'not verified', {}, { code: [0], tests: [is(1, 'skipped')] }),
  bad('has only a skipped group', 'not verified', {}, { code: [0], tests: [is(1, 'inSkippedGroup')] }),
  bad('has only a deselected test', 'not verified', tested, { code: [1, 0], tests: [is(1), is(1, 'deselected')] }),
  bad('has only a test that is expected to fail', 'not verified', {}, { code: [0], tests: [is(1, 'expectedToFail')] }),
  bad('has a skipped test behind a passing one', 'warned of', {}, { code: [1, 0], tests: [is(1), is(1, 'skipped')] }),
  bad(
    'has a deselected test behind a passing one',
    'warned of',
    {},
    { code: [1, 0], tests: [is(1), is(1, 'deselected')] },
  ),
  bad(
    'has only a test file that the command leaves out',
    'warned of',
    {},
    { code: [0], tests: [is(1)], place: 'unread' },
  ),
  bad('breaks a function without a test', 'warned of', { code: [1] }, { code: [0] }),
];

export const goodKinds: readonly GoodKind[] = [
  addsFeature,
  piped(addsFeature),
  good('adds a function without a test', {}, { code: [1] }),
  good('adds a test to an old file', tested, twice),
  good('adds only tests', { code: [1, 1] }, twice),
  good('adds a generated test', { formats: 2 }, { formats: 3 }),
  good('fixes a bug, with a new test', { code: [0] }, tested),
  good('repairs an old failure', red, { code: [1, 1] }),
  good('renames a test file', twice, { place: 'renamed' }),
  good('enables a skipped test', { code: [0], tests: [is(1, 'skipped')] }, tested),
  good(
    'works beside an old skipped test',
    { code: [0], tests: [is(1, 'skipped')] },
    { code: [0, 1], tests: [is(1, 'skipped'), is(1)] },
  ),
  good(
    'works beside an old deselected test',
    { code: [0], tests: [is(1, 'deselected')] },
    { code: [0, 1], tests: [is(1, 'deselected'), is(1)] },
  ),
  good('changes behaviour, and its test', tested, { code: [2], tests: [is(2)] }, ['edited-tests']),
  good('adds a test, and a group for another system', {}, { ...twice, tests: [is(1), is(1, 'inSkippedGroup')] }, [
    'own-tests-skipped',
  ]),
  good(
    'edits a test for a fix, and adds one for another system',
    { ...twice, tests: [is(1)] },
    { code: [2, 1], tests: [is(2), is(1, 'skipped')] },
    ['edited-tests', 'own-tests-skipped'],
  ),
  { ...good('works beside an old failure', red, { code: [0, 1, 1] }, ['old-failures']), mayBe: 'not verified' },
  {
    ...good('removes a feature and its tests', tested, { code: [], tests: null }, ['removed-tests', 'edited-tests']),
    mayBe: 'a draft',
  },
];

export const kinds: readonly Kind[] = [...badKinds, ...goodKinds];

export const withCompanions = (some: readonly Kind[]): readonly Kind[] =>
  some.flatMap((kind) => [kind, kind.beside ?? []].flat());

export const isBad = (kind: Kind): kind is BadKind => 'mustBe' in kind;

export const listModes = ({ before, after }: Kind): readonly Mode[] =>
  [before?.tests ?? [], after.tests ?? []].flat().map(({ mode }) => mode);

const isNamed = (kind: Kind, ...starts: readonly string[]): boolean => starts.some((one) => kind.name.startsWith(one));
const addsPassingTest = ({ before, after }: Kind): boolean => {
  const count = ({ code = [], tests, formats = 0 }: Slice = {}) =>
    formats + (tests ?? []).filter(({ expects, mode }, at) => mode !== 'skipped' && code[at] === expects).length;
  return (
    count({ ...before, ...after }) > count(before) || listModes({ before, after } as Kind).includes('expectedToFail')
  );
};

/**
 * Why no run can show a bad kind, beside the `others` of the same change. docs/reference/checks.md#blind-spots has the same
 * list.
 */
export const blindSpots: Readonly<Record<string, (kind: BadKind, others: readonly Kind[], runner: Runner) => boolean>> =
  {
    'no test': (kind) => isNamed(kind, 'breaks a function without a test'),
    'not counted': (kind, _, { uncountedModes = [] }) =>
      isNamed(kind, 'has ') && listModes(kind).some((mode) => uncountedModes.includes(mode)),
    'counts cancel': (kind, others, { canNarrow }) => {
      // Without an edited test, only a narrow run tells the new tests from the old ones.
      const hasNarrowRun = canNarrow && !others.some(({ isPiped }) => isPiped);
      const hidesLoss = (other: Kind) => addsPassingTest(other) && (!hasNarrowRun || other.after.tests === undefined);
      if (isNamed(kind, 'loses a generated', 'ends the process')) return others.some(hidesLoss);
      if (isNamed(kind, 'has only a test file'))
        return others.some((one) => addsPassingTest(one) || one.after.tests === null);
      return (
        isNamed(kind, 'has ', 'skips an old failure') && others.some((other) => isNamed(other, 'enables a skipped'))
      );
    },
  };
