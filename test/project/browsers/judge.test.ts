import { describe, expect, test } from 'vitest';
import { formatVerdictSection } from '../../../src/agents/testing/verdict-text.ts';
import { judge } from '../../../src/project/judge/judge.ts';
import { listUnjudged } from '../../../src/project/judge/retest.ts';
import { isChangeAtFault } from '../../../src/project/judge/verdict.ts';
import type { Pipeline, Step } from '../../../src/project/pipeline.ts';
import { findCheckEdits } from '../../../src/project/read/test-edits.ts';
import type { CommandFailure, Results, StepResult } from '../../../src/project/results.ts';
import { OutputReader } from '../../../src/project/run/output/output-reader.ts';
import { findWhyUnable } from '../../../src/project/why-unable.ts';
import { readCase } from '../cases.ts';

/** What has happened on one commit. */
interface Run {
  /** The output of the browser tests. */
  readonly output: string;
  readonly missingBuild?: string;
  readonly blockedHost?: string;
}

const failing = (name: string, error: string): string =>
  `  1) e2e/cart.spec.js:2:1 › ${name} ──────\n    Error: ${error}`;
const notFound = (build: string): string =>
  `browserType.launch: Executable doesn't exist at /home/ann/.cache/peer-browsers/${build}/chrome-linux/chrome`;
const works: Run = { output: '1 passed (1.2s)' };
const findsBug: Run = { output: `${failing('adds', 'expect(locator).toHaveText() failed')}\n1 failed` };
const without = (build: string, rest = '1 failed'): Run => ({
  output: `${failing('adds', notFound(build))}\n${rest}`,
  missingBuild: build,
});

function readOutput(name: string, output: string) {
  const reader = new OutputReader(['/code/shop'], () => {});
  for (const line of output.split('\n')) reader.push(line);
  const { tests, summary } = reader.end();
  const exit = { exitDescription: 'ended with exit code 1', exitCode: 1, obstacle: null, missingRoute: null };
  const failure: CommandFailure = { ...exit, stage: 'test', command: name, tail: output, summary };
  return { tests, failure };
}

function toResults({ jobs, browsers = [] }: Pipeline, { output, missingBuild, blockedHost }: Run): Results {
  const toStep = ({ id, name, folder, role }: Step): StepResult => {
    const { tests, failure } = readOutput(name, name.includes('playwright') ? output : '# pass 3');
    const step = { id, name, folder, role, tests };
    return /\d failed/.test(failure.tail) ? { ...step, type: 'failed', failure } : { ...step, type: 'passed' };
  };
  const obstacle = blockedHost === undefined ? null : ({ code: 'blocked-host', subject: blockedHost } as const);
  const missingBuilds = missingBuild === undefined ? [] : [missingBuild];
  const failure = missingBuild === undefined ? null : { ...readOutput('', '').failure, obstacle };
  const provided = browsers.map((request) => ({ request, builds: missingBuilds, missingBuilds, failure }));
  const rest = { tools: [], browsers: provided, services: [], variables: [], cause: null };
  return Object.fromEntries(jobs.map(({ id, steps }) => [id, { ...rest, steps: steps.map(toStep) }]));
}

async function judgeRuns(onStart: Run, onChange: Run, scripts: object = { test: 'node --test' }) {
  const { pipeline, start, tree } = await readCase({
    files: { 'package.json': { scripts, devDependencies: { '@playwright/test': '1' } } },
    ci: { pages: { steps: ['npx playwright test'] } },
    change: { 'cart.js': '' },
  });
  const changedPaths = tree.changedSince(start);
  const results = { change: toResults(pipeline, onChange), start: toResults(pipeline, onStart) };
  const edits = await findCheckEdits(start, tree, changedPaths);
  const input = { pipeline, ...results, ...edits, counts: {}, changedPaths, failedSuiteIds: [] };
  const verdict = judge({ ...input, startTools: pipeline.tools });
  return {
    ...verdict,
    outcome: isChangeAtFault(verdict) ? 'blamed' : verdict.type === 'passed' ? 'verified' : 'not verified',
    text: formatVerdictSection(verdict, '', { type: 'github', owner: 'acme', name: 'shop' }) ?? '',
    moves: listUnjudged(verdict).map(({ name }) => name),
    whyUnable: Object.values(results.start).flatMap((job) => findWhyUnable(job, []) ?? []),
  };
}

const [old, next] = ['chromium-1194', 'chromium-1260'];

test.each([
  ['both commits lack the same build', without(old), without(old), 'verified'],
  ['only the change lacks its build', works, without(next), 'not verified'],
  ['each commit lacks its own build', without(old), without(next), 'not verified'],
  ['only the change lacks a build that no test uses', works, { ...works, missingBuild: next }, 'not verified'],
  ['the change fails a test that the base commit could not run', without(old), findsBug, 'not verified'],
  [
    'the change adds a test that cannot run either',
    without(old),
    without(old, `${failing('removes', notFound(old))}\n2 failed`),
    'verified',
  ],
  [
    'a test fails in the browser that is there',
    without('webkit-1', '1 failed\n1 passed (1s)'),
    without('webkit-1', `${failing('[chromium] adds', 'wrong')}\n2 failed`),
    'blamed',
  ],
  [
    'a new test that passes hides one that fails in the browser that is there',
    without('webkit-1', '1 failed\n1 passed (1s)'),
    without('webkit-1', `${failing('[chromium] adds', 'wrong')}\n2 failed\n1 passed (1s)`),
    'not verified',
  ],
])('the verdict if %s', async (_, onStart, onChange, outcome) => {
  expect((await judgeRuns(onStart, onChange)).outcome).toBe(outcome);
});

describe('the result', () => {
  test('names the browser whose download has failed, and asks another PC', async () => {
    const { text, moves, whyUnable } = await judgeRuns(without(old), without(old));
    expect(text).toMatch(
      /^Verified: its tests pass[^.]*\. The checks ran without Chromium \(its download has failed\)\./,
    );
    expect(text).toContain('- `playwright install chromium`: fails without the change too, and a download has failed');
    expect(moves).toEqual(['pages', 'playwright install chromium']);
    expect(whyUnable).toEqual([]);
  });

  test('does not advise an agent if the only tests lack their browser', async () => {
    const { text, outcome } = await judgeRuns(without(old), without(old), {});
    expect(outcome).toBe('not verified');
    expect(text).toContain('a download has failed in `playwright install chromium`');
    expect(text).not.toContain('--fix');
  });

  test('names a refused host, and the work stays on this PC', async () => {
    const run = { ...without(old), blockedHost: 'cdn.example.org' };
    const { text, moves } = await judgeRuns(run, run);
    expect(text).toContain('Chromium (the sandbox has blocked `cdn.example.org`)');
    expect(moves).toEqual([]);
  });

  test.each([
    '║ Host system is missing dependencies to run browsers. ║',
    '[pid=9][err] /home/ann/b/chromium_headless_shell-1260/a/chrome: error while loading shared libraries: libnss3.so',
  ])('gives the command that installs missing libraries, for "%s"', async (line) => {
    const run = { output: `${failing('adds', 'browserType.launch:')}\n${line}\n1 failed` };
    const { text, moves, outcome } = await judgeRuns(run, run, {});
    expect([outcome, moves]).toEqual(['not verified', ['npx playwright test']]);
    expect(text).toContain('`npx playwright install-deps chromium` installs');
    expect(text).not.toContain('--fix');
  });

  test('says how to get a browser that CI has not named', async () => {
    const run = { output: without('firefox-1').output };
    expect((await judgeRuns(run, run)).text).toContain(
      '`Firefox` (it is not installed: name it in a `playwright install`',
    );
  });

  test('names a failed test without the rule of the reporter', async () => {
    const { failures } = await judgeRuns(works, { output: `${findsBug.output}\n1 passed (1s)` });
    expect(failures[0]?.failedTests).toEqual({ count: 1, name: 'e2e/cart.spec.js:2:1 › adds' });
  });
});
