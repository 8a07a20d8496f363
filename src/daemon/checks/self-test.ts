/**
 * Runs what agents commonly do through a task's own supervisor and sandbox. On a system where that freezes or crashes,
 * the user then learns it before an agent is paid.
 */
import { randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { sanitizeLine } from '../../base/console-text.ts';
import { messageOf } from '../../base/exit.ts';
import { launch } from '../../base/processes/launcher.ts';
import {
  createStderrTail,
  formatElapsed,
  formatLastOutput,
  runWithTimeLimits,
  type TimedCommandExit,
} from '../../sandbox/limits/time-limits.ts';
import { buildAgentEnvironment } from '../../sandbox/processes/environment.ts';
import { resolveNodePath } from '../../sandbox/processes/node-path.ts';
import type { SandboxFactory } from '../../sandbox/sandbox.ts';
import { badFinding, type Finding, goodFinding } from './finding.ts';
import { openProbeAttempt, type ProbeAttempt } from './probe-attempt.ts';

interface SelfTestStep {
  /** Completes "the self-test failed while …". */
  readonly activity: string;
  /** A shell command. `$1` is the path of Node. */
  readonly script: string;
}

/** On a Mac, the first start of git after a reboot can take several seconds. */
export const selfTestStepTimeoutMs = 20_000;

const longLine = { file: 'long-line', character: '#', bytes: 100_000 };

const hereDocumentIn = (shell: string): SelfTestStep => ({
  activity: `running a here-document in ${shell}`,
  script: `! command -v ${shell} > /dev/null || { ${shell} -c 'cat > ${shell}.txt <<END\ntext\nEND' && grep -qx text ${shell}.txt; }`,
});

const startStep: SelfTestStep = { activity: 'starting a command', script: ':' };

/** The pause lets the peer wait for output first. Only then does a blocking write have to wake the peer. */
const outputStep: SelfTestStep = {
  activity: 'printing a line of 100 KB',
  script: `sleep 0.2 && dd if=${longLine.file} bs=${longLine.bytes + 1} count=1 2> /dev/null`,
};

const steps: readonly SelfTestStep[] = [
  startStep,
  outputStep,
  { activity: 'starting node', script: `"$1" -e 'console.log(process.version)'` },
  { activity: 'starting git', script: 'git --version' },
  { activity: 'running `mktemp -d`', script: 'folder=$(mktemp -d) && rmdir "$folder"' },
  hereDocumentIn('bash'),
  hereDocumentIn('zsh'),
];

/** Printed after each step. One command runs all steps, because each start of sandbox-runtime takes half a second. */
const stepMarker = 'self-test: step passed';

/** A named pipe that the shell and its child hold open for as long as they live. */
const lifelineFile = 'lifeline';
const stopMarker = 'self-test: waiting to be stopped';

/** The last step passes only if the peer ends it. `$2` is its time limit in seconds. */
const stopStep: SelfTestStep = {
  activity: 'stopping a command',
  script: `exec 3> ${lifelineFile} && { sleep "$2" & echo '${stopMarker}'; wait; }`,
};

const script = [...steps, stopStep].map((step) => `${step.script} || exit\necho '${stepMarker}'`).join('\n');

interface SelfTestFailure {
  readonly step: SelfTestStep;
  readonly cause: string;
}

export async function runSelfTest(sandboxes: SandboxFactory, stepTimeoutMs = selfTestStepTimeoutMs): Promise<Finding> {
  await using attempt = await openProbeAttempt(sandboxes);
  const failure = await runSteps(attempt, stepTimeoutMs).catch((error) => ({
    step: startStep,
    cause: messageOf(error),
  }));
  const place = sandboxes.name === null ? '' : ` in ${sandboxes.name}`;
  if (failure === null) return goodFinding(`a task's commands work${place}`);
  const wayOut = attempt.isConfined
    ? 'If that works in a terminal, `peer start --sandbox off` may help, but lets agents read your files'
    : 'If that works in a terminal, run the peer on Linux or in a container';
  return badFinding(
    sanitizeLine(
      `a task would fail${place} while ${failure.step.activity}: ${failure.cause}. ${wayOut}. Please report this: see docs/guides/macos-and-windows.md#report-a-problem`,
    ),
  );
}

async function runSteps(
  { sandbox, paths, tmpDir }: ProbeAttempt,
  stepTimeoutMs: number,
): Promise<SelfTestFailure | null> {
  await writeFile(join(paths.clone, longLine.file), `${longLine.character.repeat(longLine.bytes)}\n`);
  await launch('mkfifo', [lifelineFile], { cwd: paths.clone });
  await using lifeline = await open(join(paths.clone, lifelineFile), constants.O_RDONLY | constants.O_NONBLOCK);
  const command = await sandbox.confine(
    {
      file: '/bin/sh',
      args: ['-c', script, 'sh', resolveNodePath(), String(stepTimeoutMs / 1_000)],
      cwd: paths.clone,
      env: buildAgentEnvironment(tmpDir),
      processTag: randomUUID(),
      stdin: '/dev/null',
    },
    { readablePaths: [], writablePaths: [], hosts: [] },
    paths,
  );
  const stderr = createStderrTail();
  let passedCount = 0;
  let receivedBytes = 0;
  let isMarker = false;
  const stop = new AbortController();
  const exit = await runWithTimeLimits(
    command,
    { wallMs: steps.length * stepTimeoutMs, idleMs: stepTimeoutMs },
    stop.signal,
    (line, stream) => {
      isMarker = stream === 'stdout' && line === stepMarker;
      if (isMarker) passedCount += 1;
      else if (line === stopMarker) stop.abort();
      else if (stream === 'stderr') stderr.push(line);
      else if (line.startsWith(longLine.character)) receivedBytes += line.length;
    },
    () => isMarker,
  );
  if (!stop.signal.aborted) {
    const cause = describeExit(exit, stepTimeoutMs) + formatLastOutput(stderr.lines);
    return { step: steps[passedCount] ?? stopStep, cause };
  }
  if (passedCount > steps.length) return { step: stopStep, cause: 'it ran on to its end' };
  if (await hasWriter(lifeline)) return { step: stopStep, cause: 'one of its processes is still running' };
  if (receivedBytes !== longLine.bytes) return { step: outputStep, cause: `${receivedBytes} bytes arrived` };
  return null;
}

/** Reading an empty pipe without blocking fails with EAGAIN if a writer is left, and otherwise finds its end. */
const hasWriter = (pipe: FileHandle): Promise<boolean> =>
  pipe.read().then(
    () => false,
    () => true,
  );

function describeExit(exit: TimedCommandExit, stepTimeoutMs: number): string {
  if (exit.type === 'not-started') return exit.reason;
  if (exit.type === 'exited') return `it ended with ${exit.signal ?? `exit code ${exit.code}`}`;
  return `it did not end within ${formatElapsed(stepTimeoutMs)}`;
}
