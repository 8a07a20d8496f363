/**
 * Judges what has run without its browser. That is never the change's fault. The other checks can verify the change
 * only if the starting commit lacks the same browser, so that the change has not lost a test.
 */
import { inlineCode } from '../../base/lines.ts';
import type { CheckCause, CheckProblem } from '../../protocol/check-causes.ts';
import { nameBrowsers, toInstallName, toLibrariesCommand } from '../browser-kinds.ts';
import type { Pipeline } from '../pipeline.ts';
import {
  browserFaultsOf,
  type FailedStep,
  findStep,
  listSteps,
  missingLibraries,
  type ProvidedBrowsers,
  type Results,
  type StepResult,
} from '../results.ts';
import { compareSteps } from '../tally.ts';
import { compareSummaries } from './failures.ts';
import { type CheckReport, createVerdict, isChangeAtFault, toProblemSubject, type Verdict } from './verdict.ts';

interface BrowserInput {
  readonly pipeline: Pick<Pipeline, 'browsers'>;
  readonly change: Results;
  readonly start: Results;
}

/** One missing browser, as a check's row, a problem and a sentence name it. */
interface Lack {
  readonly cause: CheckCause;
  readonly problem: CheckProblem;
  /** Markdown. */
  readonly text: string;
}

export const listFailedDownloads = (results: Results): readonly ProvidedBrowsers[] =>
  Object.values(results).flatMap(({ browsers = [] }) => browsers.filter((one) => one.missingBuilds.length > 0));

function describeDownload({ request, missingBuilds, failure }: ProvidedBrowsers): Lack {
  const download = { code: 'download', subject: toInstallName(request) } as const;
  // The output may name a mirror on this PC that is allowed, which is no hidden service.
  const blocked = failure?.obstacle?.code === 'blocked-host' ? failure.obstacle : null;
  const reason = blocked ? `the sandbox has blocked ${inlineCode(blocked.subject)}` : 'its download has failed';
  return { cause: blocked ?? download, problem: download, text: `${nameBrowsers(missingBuilds)} (${reason})` };
}

function describeFaults(faults: readonly string[], { pipeline, change, start }: BrowserInput): Lack {
  const download = [change, start]
    .flatMap(listFailedDownloads)
    .find(({ missingBuilds }) => missingBuilds.some((build) => faults.includes(build)));
  if (download) return describeDownload(download);
  if (faults.includes(missingLibraries)) {
    const command = toLibrariesCommand(pipeline.browsers ?? []);
    return {
      cause: { code: 'missing-program', subject: "the browser's system libraries" },
      problem: { code: 'browser-libraries', subject: command },
      text: `the browser's system libraries (${inlineCode(command)} installs them)`,
    };
  }
  const subject = toProblemSubject(nameBrowsers(faults));
  const isUnnamed = pipeline.browsers !== undefined && faults.some((fault) => /^(?:firefox|webkit)/.test(fault));
  return {
    cause: { code: 'missing-program', subject },
    problem: { code: 'no-browser', subject },
    text: `${inlineCode(subject)} (it is not installed${isUnnamed ? ': name it in a `playwright install` step' : ''})`,
  };
}

const lacksSame = (step: StepResult, before: StepResult | undefined): boolean =>
  browserFaultsOf(step).length > 0 && browserFaultsOf(step).every((fault) => browserFaultsOf(before).includes(fault));

/** Returns why a step could not test the change. Null if it had its browser, or has lost tests that do without. */
export function findBrowserCause(step: FailedStep, input: BrowserInput): CheckCause | null {
  const [faults, before] = [browserFaultsOf(step), findStep(input.start, step.id)];
  const hasLostTests = lacksSame(step, before) && !compareSteps(before, step).confirmsPasses;
  return faults.length === 0 || hasLostTests ? null : describeFaults(faults, input).cause;
}

/** Whether the step shows as much about the change as it would about any other. */
function isNoWorse(step: FailedStep, before: StepResult | undefined): boolean {
  if (before?.type !== 'failed' || !lacksSame(step, before) || !compareSteps(before, step).confirmsPasses) return false;
  // Where some tests work, a new failure may be that of a new test without its browser, or a fault of the change.
  return !step.tests?.passed || compareSummaries(step.failure.summary, before.failure.summary).type !== 'worse';
}

/** `testIds` are the steps that decide. */
export function withBrowserLacks(verdict: Verdict, testIds: readonly string[], input: BrowserInput): Verdict {
  const missingBefore = listFailedDownloads(input.start).flatMap(({ missingBuilds }) => missingBuilds);
  const downloads = listFailedDownloads(input.change).map((download) => ({
    ...describeDownload(download),
    holds: download.missingBuilds.some((build) => !missingBefore.includes(build)),
  }));
  const steps = listSteps(input.change).flatMap((step) => {
    const before = findStep(input.start, step.id);
    const faults = [...browserFaultsOf(step), ...browserFaultsOf(before)];
    if (step.type !== 'failed' || faults.length === 0) return [];
    const decides = testIds.includes(step.id) && verdict.type !== 'passed';
    return [{ ...describeFaults(faults, input), holds: decides || !isNoWorse(step, before) }];
  });
  const lacks = [...steps, ...downloads];
  if (lacks.length === 0) return verdict;
  const missingBrowsers = [...new Set(lacks.map(({ text }) => text))];
  const { problem } = lacks.find(({ holds }) => holds) ?? {};
  if (problem === undefined || isChangeAtFault(verdict)) return { ...verdict, missingBrowsers };
  if (verdict.problem?.code === 'removed') return { ...verdict, missingBrowsers, removedTests: undefined };
  const type = verdict.type === 'failed' ? 'failed' : 'not-run';
  return createVerdict(type, { problem, failures: verdict.failures, missingBrowsers });
}

/**
 * With such a row, another PC tests the work. A verified change has no problem that names the browser, and rows that
 * have not run are folded away. Its download has failed on the starting commit too, so its row says that.
 */
export const listDownloadRows = ({ type }: Verdict, change: Results): readonly CheckReport[] =>
  listFailedDownloads(change).map((download) => ({
    name: toInstallName(download.request),
    folder: download.request.folder,
    result: type === 'passed' ? 'fails-on-base' : 'not-run',
    cause: describeDownload(download).cause,
  }));
