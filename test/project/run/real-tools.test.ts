// @module-tag slow
// @module-tag longest

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { Tree } from '../../../src/ecosystems/tree.ts';
import { removePaths } from '../../../src/git/base/clean.ts';
import type { WorkingCopy } from '../../../src/git/base/working-copy.ts';
import { parentFoldersOf } from '../../../src/git/commit/staging/artifacts.ts';
import type { StepResult } from '../../../src/project/results.ts';
import { AgentCheckout } from '../../../src/project/run/checkouts/agent-checkout.ts';
import { inspectWorkingCopy } from '../../../src/project/run/checkouts/checkout.ts';
import { JobCheckout } from '../../../src/project/run/checkouts/job-checkout.ts';
import { openJob } from '../../../src/project/run/job.ts';
import { findExecutable } from '../../../src/sandbox/processes/search-path.ts';
import { noSandbox } from '../../../src/sandbox/sandbox.ts';
import { type Files, useFolder } from '../../agents/support.ts';
import { isLongRun, leftToLongRun } from '../../support/vitest/long-run.ts';
import { patientMs } from '../../support/wait.ts';
import { pcPrograms, pipelineOf, writeTree } from '../support.ts';
import { type Sample, samples } from './samples.ts';

const folder = useFolder();
/** TOOLCHAINS names more folders with programs. A test gets one of them at most, because two may hold the same tool. */
const searchPaths = ['', ...(process.env.TOOLCHAINS?.split(delimiter) ?? [])].map((toolchain) =>
  [process.env.PATH, toolchain].filter(Boolean).join(delimiter),
);

beforeEach(() => {
  writeTree(join(folder.path, 'home'), {});
  vi.stubEnv('HOME', join(folder.path, 'home'));
  for (const name of ['VIRTUAL_ENV', 'CONDA_PREFIX']) vi.stubEnv(name, undefined);
  return () => vi.unstubAllEnvs();
});

/** Returns a function that tests the project. Its first call is cold. Each later one finds the warm checkout of the first. */
function prepare(files: Files) {
  const clone = join(folder.path, 'clone');
  rmSync(clone, { recursive: true, force: true });
  const entries = writeTree(clone, files);
  const { signal } = new AbortController();
  const deadline = { remainingLimits: () => ({ wallMs: patientMs, idleMs: patientMs }), signal };
  let built: WorkingCopy['built'] = null;
  const save: WorkingCopy['save'] = async ({ setup }) => {
    built = { files: entries, setup, isPristine: false };
    return true;
  };
  const listUntracked = (): readonly string[] => {
    const folders = new Set(['', ...Object.keys(files).flatMap(parentFoldersOf)]);
    const paths = [...folders].flatMap((one) => readdirSync(join(clone, one)).map((name) => join(one, name)));
    return paths.filter((path) => !folders.has(path) && !(path in files));
  };
  /** An edit without a text deletes the file. */
  return async (edit?: { readonly path: string; readonly text?: string }) => {
    const output: string[] = [];
    const isWarm = built !== null;
    if (edit) rmSync(join(clone, edit.path));
    const edited = edit?.text === undefined ? [] : writeTree(clone, { [edit.path]: edit.text });
    const tracked = [...entries.filter(({ path }) => path !== edit?.path), ...edited];
    const tree = Tree.of(clone, tracked);
    const workingCopy = await inspectWorkingCopy({
      programs: pcPrograms(),
      changedPaths: [],
      tree,
      pipeline: await pipelineOf(tree, { changedPaths: [edit?.path ?? '/'] }),
      workingCopy: {
        files: tracked,
        built,
        clean: isWarm ? (keptPaths) => removePaths(clone, listUntracked(), keptPaths) : undefined,
        isTrusted: !edit,
        save: edit ? null : save,
      },
      folder: '',
      settings: { setup: null, verify: null, lend: {}, setupNetwork: 'allowed' },
      onNotice: () => {},
      sandbox: noSandbox,
      paths: { clone, repositoryName: 'widgets', writableDirs: [], readableDirs: [], stateDir: folder.path },
      tagPrefix: `real-tools.${crypto.randomUUID()}.`,
      signal,
      onEvent: (event) => event.type === 'output' && output.push(event.line),
    });
    const runs: StepResult[] = [];
    await using checkout = edit ? new JobCheckout(workingCopy) : new AgentCheckout(workingCopy);
    await checkout.setUp(deadline, {});
    for (const job of checkout.pipeline.jobs.filter(({ id }) => id === 'tests')) {
      const runner = await openJob(checkout, job, [], { head: '', base: '' }, deadline);
      for (const step of job.steps) runs.push(await runner.run(step, deadline, true));
    }
    return { runs, isWarm, printed: output.join('\n'), types: [...new Set(runs.map(({ type }) => type))] };
  };
}

async function hasTools({ needs, probe = 'true' }: Sample, path: string): Promise<boolean> {
  for (const name of needs) {
    const exists = name.startsWith('/')
      ? existsSync(name)
      : (await findExecutable(path.split(delimiter), name)) !== null;
    if (!exists) return false;
  }
  return spawnSync('/bin/sh', ['-c', probe], { cwd: folder.path, env: { ...process.env, PATH: path } }).status === 0;
}

async function findSearchPath(sample: Sample): Promise<string | undefined> {
  for (const path of searchPaths) if (await hasTools(sample, path)) return path;
  return undefined;
}

const commonToolchains = ['npm', 'unittest', 'pytest', 'Go', 'Cargo', 'Make'];

test.for(Object.entries(samples))(
  '%s passes a correct project, and reports a planted bug in the warm checkout',
  async ([name, sample], { skip }) => {
    skip(!isLongRun && !commonToolchains.includes(name), leftToLongRun);
    const path = await findSearchPath(sample);
    skip(path === undefined, `it needs ${sample.probe ?? sample.needs.join(', ')}`);
    vi.stubEnv('PATH', path);
    const run = prepare(sample.files);
    const correct = await run();
    expect(correct.types, correct.printed).toEqual(['passed']);
    const { ecosystems = [], passed } = correct.runs.at(-1)?.tests ?? {};
    // Without a count, a run that skips every test would pass. These three samples use no test framework.
    if (!['Bundler', '.NET', 'Make'].includes(name))
      expect([ecosystems.length, Boolean(passed)], correct.printed).toEqual([1, true]);
    const bug = { path: sample.source, text: String(sample.files[sample.source]).replace('* 2', '+ 2') };
    const broken = await run(bug);
    const failure = broken.runs.find((one) => one.type === 'failed')?.failure;
    expect([broken.isWarm, failure?.stage], broken.printed).toEqual([true, 'test']);
    // Without such a line, a new failure could not be told from one of the base.
    expect(failure?.summary.failureLines.size, broken.printed).toBeGreaterThan(0);
    if (!isLongRun) return;
    const deleted = await run({ path: sample.source });
    // Go's sample has a second suite, which does not use the source.
    const unaffectedIds = broken.runs.filter(({ type }) => type === 'passed').map(({ id }) => id);
    const affected = deleted.runs.filter(({ id }) => !unaffectedIds.includes(id)).map(({ type }) => type);
    expect(affected, deleted.printed).not.toContain('passed');
    const cold = await prepare({ ...sample.files, [bug.path]: bug.text })();
    expect(cold.types, cold.printed).toContain('failed');
  },
);

test("Go's suite shows only what fails, and no test's output changes its count", async ({ skip }) => {
  skip((await findSearchPath(samples.Go as Sample)) !== searchPaths[0], 'it needs go');
  const source = `package a
import "testing"
func TestA(t *testing.T) { print("chatter without a newline") }
func TestB(t *testing.T) { println("12 passing"); t.Error("it is wrong") }
func TestC(t *testing.T) { t.Skip() }
`;
  const files = { 'go.mod': 'module a\ngo 1.19\n', 'a_test.go': source, 'b/b_test.go': 'package b\nvar b = c\n' };
  const { runs, printed } = await prepare(files)();
  expect(runs.at(-1)?.tests, printed).toEqual({ ecosystems: ['Go'], passed: 1, skipped: 1, failed: 1 });
  for (const text of ['it is wrong', '--- FAIL: TestB', 'undefined: c']) expect(printed).toContain(text);
  expect(printed).not.toMatch(/chatter|"Action"/);
});

test('the Makefile of a uv project runs through uv', async ({ skip }) => {
  const sample = samples.uv as Sample;
  const path = await findSearchPath(sample);
  skip(path === undefined, 'it needs uv');
  vi.stubEnv('PATH', path);
  const run = prepare({ ...sample.files, Makefile: 'test:\n\ttest -n "$$UV"\n' });
  const { types, printed } = await run();
  expect(types, printed).toEqual(['passed']);
});

test.for([
  ['no-tests', 'module example.test/tools\ngo 1.19\n'],
  ['failed', 'not a module'],
])(
  'the result is `%s` for a Go module without packages whose go.mod is %j',
  async ([expected, goMod = ''], { skip }) => {
    const path = await findSearchPath(samples.Go as Sample);
    skip(path === undefined, 'it needs go');
    vi.stubEnv('PATH', path);
    const run = prepare({ 'go.mod': goMod, 'tools.go': '//go:build tools\n\npackage tools\n' });
    const { types, printed } = await run();
    expect(types, printed).toEqual([expected]);
  },
);

/** Like vitest and jest, it fails without test files unless told not to. A test passes if it contains "pass". */
const runner = `#!/bin/sh
  found=$(find . -name '*.test.js' -print -o -name '*.check.js' -print)
  [ -n "$found" ] || { echo 'No tests found, exiting with code 1'; [ "$1" = --passWithNoTests ]; exit; }
  cat $found | grep -q pass`;

test.each<[string, string, Files]>([
  ['no-tests', 'no test files', { 'src/latest.js': '' }],
  ['failed', 'a test that fails', { 'a.test.js': 'fail' }],
  ['passed', 'tests that have other names', { 'a.check.js': 'pass' }],
  ['failed', 'tests that have other names and fail', { 'a.check.js': 'fail' }],
])('the result is `%s` for vitest with %s', async (expected, _, files) => {
  const run = prepare({
    'package.json': '{"scripts": {"test": "vitest"}}',
    'node_modules/.bin/vitest': runner,
    ...files,
  });
  expect((await run()).types).toEqual([expected]);
});
