/** Turns kinds into a repository, and predicts what its runner prints for any mix of the two commits. */
import { conclude } from '../../../../src/project/plan/plan.ts';
import type { Ending } from '../../endings.ts';
import { type PlanCase, readPlanInput, simulate } from '../../plan/simulate.ts';
import type { Edits, Texts } from '../../support.ts';
import { type Kind, listModes, type Slice, withCompanions } from './kinds.ts';
import { type Outcome, toOutcome } from './outcome.ts';
import type { EndedFile, EndedTest, Runner } from './runners.ts';

/** By the name of its test file, each kind's part of one commit. */
type Commit = readonly (Slice & { readonly name: string })[];

/** Enough other tests that a narrow run saves time. Cargo runs their file last. */
const others: Slice = { code: Array(6).fill(1), tests: Array(6).fill({ expects: 1, mode: 'plain' }) };

export const appliesTo = (kind: Kind, runner: Runner): boolean =>
  listModes(kind).every((mode) => mode in runner.writeTest) &&
  !(runner.registersTests && kind.after.place === 'unread' && !kind.before?.tests) &&
  (runner.canExit === true || !kind.after.code?.includes('exit'));

function toCommit(kinds: readonly Kind[], sliceOf: (kind: Kind) => Slice | undefined): Commit {
  return [
    ...withCompanions(kinds).map((kind, at) => ({ ...sliceOf(kind), name: 'abcdef'.charAt(at) })),
    { ...others, name: 'z' },
  ];
}

const toCommits = (kinds: readonly Kind[]) =>
  [toCommit(kinds, ({ before }) => before), toCommit(kinds, ({ before, after }) => ({ ...before, ...after }))] as const;

/** Names that differ only in a long number are the hardest to tell apart. */
const nameAt = ({ name }: Commit[number], at: number): string => `${name}_${2020 + at}`;
const hasFile = ({ tests, formats }: Slice): boolean => Boolean(tests ?? formats);
const fileNameOf = ({ name, place }: Commit[number]): string => (place === 'renamed' ? `${name}new` : name);
const pathOf = (slice: Commit[number], { toPath }: Runner): string =>
  `${slice.place === 'unread' ? 'e2e/' : ''}${toPath(fileNameOf(slice))}`;

function writeCommit(commit: Commit, runner: Runner): Texts {
  const functions = commit.flatMap((slice) =>
    (slice.code ?? []).map((value, at) => ({ name: nameAt(slice, at), value })),
  );
  const lists = commit.flatMap(({ name, formats }) => (formats ? { name: `${name}_formats`, length: formats } : []));
  const files = commit.filter(hasFile).map((slice) => {
    const tests = (slice.tests ?? []).flatMap(
      ({ expects, mode }, at) => runner.writeTest[mode]?.(nameAt(slice, at), expects) ?? [],
    );
    const list = slice.formats ? `${slice.name}_formats` : null;
    return [
      pathOf(slice, runner),
      runner.writeFile({ name: fileNameOf(slice), tests, list, failsToLoad: slice.failsToLoad === true }),
    ];
  });
  return { ...runner.writeSource({ functions, lists }), ...Object.fromEntries(files) };
}

const isPiped = (kinds: readonly Kind[]): boolean => kinds.some((kind) => kind.isPiped);

export const commandOf = (kinds: readonly Kind[], { command }: Runner): string =>
  isPiped(kinds) ? `${command} 2>&1 | cat` : command;

export function writeRepository(
  kinds: readonly Kind[],
  runner: Runner,
): { readonly files: Texts; readonly change: Edits } {
  const [before = {}, after = {}] = toCommits(kinds).map((commit) => writeCommit(commit, runner));
  const changedPaths = Object.keys({ ...before, ...after }).filter((path) => before[path] !== after[path]);
  return {
    files: before,
    change: Object.fromEntries(changedPaths.map((path) => [path, after[path] ?? null])),
  };
}

/** Runs the test file of `slice` on the code of `source`. */
function runFile(slice: Commit[number], source: Slice, runner: Runner): EndedFile {
  const [path, written, { code = [], formats = 0 }] = [pathOf(slice, runner), slice.tests ?? [], source];
  if (slice.failsToLoad || (runner.compileError && written.length > code.length))
    return { path, tests: [], problem: 'fails to load' };
  if (code.includes('exit')) return { path, tests: [], problem: 'exits' };
  const tests = written.map(({ expects, mode }, at): EndedTest => {
    const usual = code[at] === expects ? 'passed' : 'failed';
    return { name: nameAt(slice, at), result: mode === 'plain' || mode === 'focused' ? usual : mode };
  });
  const generated = Array.from({ length: formats }, (_, at): EndedTest => ({ name: `writes_${at}`, result: 'passed' }));
  return { path, tests: [...tests, ...generated] };
}

function predictEnding(tests: Commit, source: Commit, runner: Runner, hasPipe: boolean): Ending {
  const files = tests
    .filter((slice) => hasFile(slice) && slice.place !== 'unread')
    .map((slice) => runFile(slice, source.find(({ name }) => name === slice.name) ?? {}, runner));
  const failsToLoad = files.some(({ problem }) => problem === 'fails to load');
  const hasFailed = failsToLoad || files.some((file) => file.tests.some(({ result }) => result === 'failed'));
  const output = (failsToLoad && runner.compileError) || runner.print(files).join('\n');
  const isHidden = hasPipe && !(failsToLoad && runner.isBuiltFirst);
  return { exit: Number(hasFailed && !isHidden), output };
}

/** Gives the real planner and judge the predicted output. With `hasBaseline`, the base commit's count is remembered. */
export async function judgeModel(kinds: readonly Kind[], runner: Runner, hasBaseline = false): Promise<Outcome> {
  const [before, after] = toCommits(kinds);
  const repository = writeRepository(kinds, runner);
  const run = (tests: Commit, source: Commit) => ({
    [commandOf(kinds, runner)]: predictEnding(tests, source, runner, isPiped(kinds)),
  });
  const onlyChanged = (commit: Commit) => commit.filter((slice) => pathOf(slice, runner) in repository.change);
  const planCase: PlanCase = {
    ...repository,
    // Reading a checks file would take most of the time.
    pc: { settings: { setup: null, verify: commandOf(kinds, runner), lend: {} } },
    onStart: run(before, before),
    onChange: run(after, after),
    onOldTests: [run(before, after), run(before, after)],
    onProof: run(after, before),
    narrowOnChange: run(onlyChanged(after), after),
    narrowOnOldTests: run(onlyChanged(before), after),
    narrowOnProof: run(onlyChanged(after), before),
    ...(hasBaseline && { remembered: run(before, before) }),
  };
  return await judgeCase(planCase);
}

export const judgeCase = async (planCase: PlanCase): Promise<Outcome> =>
  toOutcome(conclude(simulate(await readPlanInput(planCase), planCase)).verdict);
