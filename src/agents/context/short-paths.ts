/** Takes this PC's folders out of an agent's words as its turn ends. The PC that publishes them may be another one. */
import { join } from 'node:path';
import { writeFreshFile } from '../../base/files/fresh-file.ts';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { createPathShortener } from '../../base/text/local-paths.ts';
import type { AttemptPaths, Sandbox } from '../../sandbox/sandbox.ts';
import { maxTextBytes, textFileName } from '../description/output.ts';
import type { ExecutorOutcome } from '../executors/executor.ts';

type Shorten = (text: string) => string;

/** A path in `outputDir` is that of a picture, which is looked up there. */
export function createAgentPathShortener(sandbox: Sandbox, paths: AttemptPaths, outputDir?: string): Shorten {
  const folders = [paths.clone, outputDir ?? []].flat();
  return createPathShortener(folders.flatMap((folder) => [folder, sandbox.toSandboxPath(folder, paths)]));
}

export function withShortPaths(outcome: ExecutorOutcome, shorten: Shorten): ExecutorOutcome {
  switch (outcome.type) {
    case 'failed':
      return { ...outcome, reason: shorten(outcome.reason) };
    case 'asked': {
      const { question, message } = outcome;
      return { ...outcome, question: shorten(question), ...(message && { message: shorten(message) }) };
    }
    case 'finished': {
      const { summary, messageBeforeLast, proposal, runningCommands, openSteps } = outcome;
      return {
        ...outcome,
        summary: summary && shorten(summary),
        ...(messageBeforeLast && { messageBeforeLast: shorten(messageBeforeLast) }),
        ...(proposal && { proposal: shorten(proposal) }),
        ...(runningCommands && { runningCommands: runningCommands.map(shorten) }),
        ...(openSteps && { openSteps: openSteps.map(shorten) }),
      };
    }
    default:
      return outcome;
  }
}

/** Runs a turn, and shortens the paths in the description if the turn has edited it. A person's own text stays. */
export async function withShortDescription<T>(outputDir: string, shorten: Shorten, turn: () => Promise<T>): Promise<T> {
  const file = join(outputDir, textFileName);
  const before = await readRegularFile(file, maxTextBytes);
  try {
    return await turn();
  } finally {
    const text = await readRegularFile(file, maxTextBytes);
    // An agent that has broken its output folder must not lose its commit.
    if (text !== null && text !== before && shorten(text) !== text)
      await writeFreshFile(file, shorten(text)).catch(() => {});
  }
}
