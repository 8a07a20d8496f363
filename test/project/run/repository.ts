import { execSync } from 'node:child_process';
import { existsSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, vi } from 'vitest';
import { formatVerdictSection, toCheckRows } from '../../../src/agents/testing/verdict-text.ts';
import type { IdleCoresMeter } from '../../../src/base/systems/idle-cores.ts';
import { isTestFile } from '../../../src/ecosystems/table.ts';
import type { WorkingCopies } from '../../../src/git/workspace/working-copies.ts';
import { findCheckEdits, type TestEdit } from '../../../src/project/read/test-edits.ts';
import { Checkouts } from '../../../src/project/run/checkouts/checkouts.ts';
import type { Target } from '../../../src/project/run/checkouts/target.ts';
import { CheckMemory } from '../../../src/project/run/memory.ts';
import { listUnknownJobs, Rehearsal, rehearse } from '../../../src/project/run/rehearse.ts';
import { StartingCommit } from '../../../src/project/run/starting-commit.ts';
import { verifyChange } from '../../../src/project/run/verify.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { noSandbox } from '../../../src/sandbox/sandbox.ts';
import { checkTitle } from '../../../src/view/text/checks/check-text.ts';
import { useFolder } from '../../agents/support.ts';
import { patientMs, waitFor } from '../../support/wait.ts';
import { applyEdits, type Edits, pcPrograms, pipelineOf, type Texts, treeOf, writeTree } from '../support.ts';

/** Each file in `cases` is a test, which passes if it says so. */
export const suite = {
  Makefile: 'test:\n\t@sh run.sh\n',
  'run.sh': 'for f in cases/*; do grep -q pass $f && echo "ok $f" || { echo "not ok $f"; bad=1; }; done; exit $bad',
  'cases/sum': 'pass',
  'cases/sort': 'pass',
  'a.c': '',
};
export const lint = '! grep -Hn debugger *.c';

interface VerifyOptions {
  readonly taskId?: string;
  readonly failedSuiteIds?: Set<string>;
  readonly mustPass?: boolean;
  /** Starts a baseline run on these files, and checks the change once that has created `~/rehearsing`. */
  readonly rehearses?: Texts;
  /** What the baseline run takes for changed. By default it knows the change. */
  readonly rehearsedPaths?: readonly string[];
  /** The base commit of an earlier check in the same attempt. */
  readonly start?: StartingCommit;
  /** What the PC has installed. */
  readonly tools?: string;
  readonly idleMeter?: () => IdleCoresMeter;
}

/** Checks commits with real commands, but without a sandbox or an agent. Each call is a task of a restarted peer. */
export function useRepository({ hasGit = false } = {}) {
  const folder = useFolder();
  beforeEach(() => {
    vi.stubEnv('HOME', folder.path);
    return () => vi.unstubAllEnvs();
  });

  function open(before: Texts, changedPaths: readonly string[] | null, tools = '') {
    const ran: string[] = [];
    const workingCopies: CommitId[] = [];
    const { signal } = new AbortController();
    const filesByCommit = new Map<string, Texts>();
    const toTarget = async (label: string, files: Texts, paths = changedPaths): Promise<Target> => {
      const tree = treeOf(files);
      const pipeline = await pipelineOf(tree, { start: treeOf(before), changedPaths: paths, isInPlace: true });
      const commit = tree.hash() as CommitId;
      filesByCommit.set(commit, files);
      return { commit, files: [], tree, pipeline, changedPaths: changedPaths ?? [], folder: '', logPrefix: label };
    };
    const openWorkingCopy: WorkingCopies['open'] = async ({ commit }) => {
      workingCopies.push(commit);
      const clone = join(mkdtempSync(join(folder.path, 'view-')), 'clone');
      const files = writeTree(clone, filesByCommit.get(commit) ?? {});
      if (hasGit) execSync('git init -q && git add --all', { cwd: clone });
      return {
        workingCopy: { files, built: null, isTrusted: false, save: null },
        paths: { clone, repositoryName: 'widgets', writableDirs: [], readableDirs: [], stateDir: folder.path },
        [Symbol.asyncDispose]: async () => {},
      };
    };
    const checkouts = new Checkouts({
      workingCopies: { open: openWorkingCopy },
      programs: pcPrograms(),
      settings: { setup: null, verify: null, lend: {}, setupNetwork: 'allowed' },
      warmUp: null,
      signal,
      hostFor: ({ logPrefix }) => ({
        openSandbox: () => noSandbox,
        tagPrefix: `checks.${crypto.randomUUID()}.`,
        onNotice: () => {},
        onEvent: ({ type, command }) => type === 'started' && ran.push(`${logPrefix}: ${command.name}`),
      }),
    });
    const tree = treeOf(before);
    const memory = new CheckMemory(join(folder.path, 'memory.json'));
    const start = new StartingCommit({ commit: tree.hash() as CommitId, tree }, memory, tools);
    const timeoutsMs: number[] = [];
    const remainingLimits = (timeoutMs?: number) => {
      if (timeoutMs !== undefined) timeoutsMs.push(timeoutMs);
      return { wallMs: patientMs, idleMs: patientMs };
    };
    return { checkouts, ran, workingCopies, timeoutsMs, start, deadline: { remainingLimits, signal }, toTarget };
  }

  return {
    folder,
    async verify(files: Texts, edits: Edits, options: VerifyOptions = {}) {
      const { tools, failedSuiteIds = new Set(), idleMeter = null, mustPass = false } = options;
      const [after, changedPaths] = [applyEdits(files, edits), Object.keys(edits)];
      const opened = open(files, changedPaths, tools);
      const { checkouts, ran, workingCopies, timeoutsMs, deadline, toTarget } = opened;
      const { start = opened.start, rehearses } = options;
      const rehearsed = rehearses === undefined || rehearses === files ? start : open(rehearses, null).start;
      const baseline = rehearses && {
        ...(await toTarget('baseline', rehearses, options.rehearsedPaths)),
        hasLowPriority: true,
      };
      const rehearsal = baseline ? new Rehearsal(baseline, rehearsed, { checkouts, deadline }, () => {}) : null;
      if (rehearsal) await waitFor('the baseline run', () => existsSync(join(folder.path, 'rehearsing')));
      const [before, change] = [await toTarget('start', files), await toTarget('change', after)];
      const undo = ({ path, restoredText }: TestEdit) => [path, restoredText ?? files[path] ?? null];
      const checkEdits = await findCheckEdits(before.tree, change.tree, changedPaths);
      const verdict = await verifyChange({
        taskId: options.taskId ?? 'first',
        checkouts,
        change,
        before,
        start,
        rehearsal,
        edits: {
          ...checkEdits,
          // The files in `cases` have no name that the peer knows as a test's.
          deletesTestFiles:
            checkEdits.deletesTestFiles || changedPaths.some((path) => edits[path] === null && !isTestFile(path)),
        },
        withOnlyPaths: (paths) =>
          toTarget('proof', applyEdits(files, Object.fromEntries(paths.map((path) => [path, after[path] ?? null])))),
        withoutEdits: (undone) => toTarget('old tests', applyEdits(after, Object.fromEntries(undone.map(undo)))),
        mustPass,
        failedSuiteIds,
        idleMeter,
        onNotice: () => {},
        deadline,
      });
      const rows = toCheckRows(verdict).map((row) =>
        [checkTitle(row), row.result, row.reason, row.tests].filter(Boolean).join(' '),
      );
      return {
        ...verdict,
        start,
        rows,
        ran,
        workingCopies,
        timeoutsMs,
        text: formatVerdictSection(verdict, '', { type: 'git', url: 'https://forge.test/widgets' }),
      };
    },
    async rehearse(files: Texts): Promise<readonly string[]> {
      const { checkouts, ran, start, deadline, toTarget } = open(files, null);
      const target = await toTarget('start', files);
      await rehearse(target, start, listUnknownJobs(target.pipeline, start), { checkouts, deadline });
      return ran;
    },
  };
}
