import { execSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, vi } from 'vitest';
import { toCheckRows } from '../../../src/agents/testing/verdict-text.ts';
import { Tree } from '../../../src/ecosystems/tree.ts';
import { findCheckEdits, type TestEdit } from '../../../src/project/read/test-edits.ts';
import { planWorkflows } from '../../../src/project/read/workflows/plan-workflows.ts';
import { Checkout } from '../../../src/project/run/checkout.ts';
import { CheckMemory } from '../../../src/project/run/memory.ts';
import { isRehearsed, planRehearsal, rehearseJobs, rehearseTests } from '../../../src/project/testing/rehearse.ts';
import { type Revision, StartingCommit } from '../../../src/project/testing/starting-commit.ts';
import { verifyChange } from '../../../src/project/testing/verify-change.ts';
import { noSandbox } from '../../../src/sandbox/sandbox.ts';
import { useFolder } from '../../agents/support.ts';
import { patientMs } from '../../support/wait.ts';
import { environmentOptions, writeTree } from '../support.ts';

type Files = Readonly<Record<string, string>>;

/** Each file in `cases` is a test, which passes if it says so. */
export const suite = {
  Makefile: 'test:\n\t@sh run.sh\n',
  'run.sh': 'for f in cases/*; do grep -q pass $f && echo "ok $f" || { echo "not ok $f"; bad=1; }; done; exit $bad',
  'cases/sum': 'pass',
  'cases/sort': 'pass',
  'a.c': '',
};
export const lint = '! grep -Hn debugger *.c';

export const job = (steps: readonly (string | object)[], rest: object = {}) => ({
  'runs-on': 'ubuntu-latest',
  steps: steps.map((step) => (typeof step === 'string' ? { run: step } : step)),
  ...rest,
});
export const workflow = (jobs: object): Files => ({
  '.github/workflows/ci.yml': JSON.stringify({ on: 'pull_request', jobs }),
});

export const readJobs = (files: Files) =>
  planWorkflows({
    files: Object.keys(files),
    readFile: async (path) => files[path] ?? null,
    repository: { type: 'github', owner: 'acme', name: 'widgets' },
    baseBranch: 'main',
    changedPaths: null,
  });

type Edits = Readonly<Record<string, string | null>>;

const applyEdits = (files: Files, edits: Edits): Files =>
  Object.fromEntries(
    Object.entries({ ...files, ...edits }).flatMap(([path, text]) => (text === null ? [] : [[path, text]])),
  );

export function findEdits(before: Files, after: Files) {
  const open = (files: Files) => ({
    tree: Tree.of(
      '',
      Object.entries(files).map(([path, modeAndId]) => ({ path, modeAndId })),
    ),
    read: async (path: string) => files[path] ?? null,
  });
  const [start, change] = [open(before), open(after)];
  return findCheckEdits(start, change, change.tree.changedSince(start.tree));
}

/** Checks commits with real commands, but without a sandbox or an agent. Each call is a task of a restarted peer. */
export function useRepository({ hasGit = false } = {}) {
  const folder = useFolder();
  beforeEach(() => {
    vi.stubEnv('HOME', folder.path);
    return () => vi.unstubAllEnvs();
  });

  async function open(before: Files, after: Files, tools = '') {
    const clone = join(folder.path, 'clone');
    const ran: string[] = [];
    const { signal } = new AbortController();
    const options = environmentOptions(await readJobs(before));
    const toRevision = (label: string, files: Files): Revision => {
      const entries = Object.entries(files).map(([path, modeAndId]) => ({ path, modeAndId }));
      const tree = Tree.of(clone, entries);
      const withCheckout: Revision['withCheckout'] = async (_, action) => {
        rmSync(clone, { recursive: true, force: true });
        const checkout = await Checkout.open({
          ...options,
          view: { files: writeTree(clone, files), built: null, isTrusted: false, save: null },
          folder: '',
          settings: { setup: null, verify: null, lend: {}, setupNetwork: 'allowed' },
          sandbox: noSandbox,
          paths: { clone, repositoryName: 'widgets', writableDirs: [], readableDirs: [], stateDir: folder.path },
          tagPrefix: `checks.${crypto.randomUUID()}.`,
          signal,
          onNotice: () => {},
          onEvent: ({ type, command }) => type === 'started' && ran.push(`${label}: ${command.name}`),
        });
        if (hasGit) execSync('git init -q && git add --all', { cwd: clone });
        return action(checkout).finally(() => checkout.close());
      };
      return { commit: tree.hash(), tree, withCheckout };
    };
    const memory = new CheckMemory(join(folder.path, 'memory.json'));
    const start = new StartingCommit(toRevision('start', before), options.environment, memory, tools);
    const change = toRevision('change', after);
    const workflowJobs = await readJobs(after);
    const deadline = { remainingLimits: () => ({ wallMs: patientMs, idleMs: patientMs }), signal };
    const withOnlyPaths = async (paths: readonly string[]): Promise<Revision> => {
      const others = Object.entries(before).filter(([path]) => !paths.includes(path));
      const chosen = Object.entries(after).filter(([path]) => paths.includes(path));
      return toRevision('proof', Object.fromEntries([...others, ...chosen]));
    };
    const withoutEdits = async (undone: readonly TestEdit[]): Promise<Revision> => {
      const texts = undone.map(({ path, restoredText }) => [path, restoredText ?? before[path] ?? null]);
      return toRevision('old tests', applyEdits(after, Object.fromEntries(texts)));
    };
    const edits = await findEdits(before, after);
    return {
      ran,
      start,
      change: { ...change, edits, withOnlyPaths, withoutEdits },
      deadline,
      workflowJobs,
      isConfined: true,
    };
  }

  return {
    folder,
    /** An edit that is null deletes the file. `durationsMs` are remembered for the jobs with these names. */
    async verify(
      before: Files,
      edits: Edits,
      {
        tools = '',
        durationsMs = {},
        failedSuiteIds = new Set(),
      }: { failedSuiteIds?: Set<string>; tools?: string; durationsMs?: Record<string, number> } = {},
    ) {
      const { ran, start, change, deadline, ...rest } = await open(before, applyEdits(before, edits), tools);
      const request = {
        ...change,
        ...rest,
        changedPaths: Object.keys(edits),
        failedSuiteIds,
        // The files in `cases` have no name that the peer knows as a test's.
        edits: { ...change.edits, deletesTestFiles: Object.values(edits).includes(null) },
      };
      for (const one of planRehearsal({ ...request, start }, []).jobs)
        if (one.name in durationsMs) start.rememberJob(one, { durationMs: durationsMs[one.name] });
      const verdict = await verifyChange(
        { ...request, extraLints: [], mustPass: false, blamedIds: new Set() },
        start,
        deadline,
      );
      const rows = toCheckRows(verdict).map((row) =>
        [row.command, row.result, row.reason, row.tests].filter(Boolean).join(' '),
      );
      return { ...verdict, rows, ran };
    },
    async rehearse(files: Files): Promise<readonly string[]> {
      const rehearsal = { ...(await open(files, files)), changedPaths: ['/'] };
      const { plan } = await rehearseTests(rehearsal);
      const jobs = planRehearsal(rehearsal, plan.checks).jobs.filter((one) => !isRehearsed(one, rehearsal.start));
      await rehearseJobs(rehearsal, jobs, 0);
      return rehearsal.ran;
    },
  };
}
