import type { Command } from 'commander';
import { sanitizeLine } from '../../base/console-text.ts';
import type { LogChunkJson } from '../../peer/control/schemas/peer.ts';
import { connectToRead } from '../connection.ts';
import type { Context } from '../context.ts';
import { LogStream } from '../follow/log-stream.ts';
import { applyRepoOption, repoOption } from '../forge/repo-option.ts';
import { resolveTaskArgument } from '../forge/resolve-task-argument.ts';
import { parseAttemptNumber, parseTaskReference, taskArgumentHelp } from '../option-parsers.ts';
import type { JsonOutput } from '../output/json-output.ts';

interface Flags {
  readonly attempt?: number;
  readonly follow?: boolean;
  readonly json?: boolean;
}

export function addLogsCommand(program: Command, context: Context): void {
  program
    .command('logs')
    .description('show what an agent printed, on any PC')
    .argument('<id>', taskArgumentHelp, parseTaskReference)
    .option(...repoOption)
    .hook('preAction', applyRepoOption(context))
    .option('--attempt <n>', 'which attempt (default: the latest)', parseAttemptNumber)
    .option('-f, --follow', 'keep printing until the task has ended, including later attempts')
    .option('--json', 'as JSON, one object a line')
    .addHelpText('after', '\nExamples:\n  peer logs 3f9a --follow\n  peer logs 3f9a --attempt 1')
    .action(async (id: string, flags: Flags) => {
      await using connection = await connectToRead(context, id);
      const { client } = connection;
      const { attempt = null, follow = false, json } = flags;
      const request = {
        id: await resolveTaskArgument(context, client, id),
        attempt,
        follow: follow && !connection.isOffline,
      };
      const printer = new LogLinePrinter(context);
      try {
        for await (const chunk of new LogStream(context, client, request).chunks()) {
          if (json === true)
            context.out(
              JSON.stringify({
                attempt: chunk.attempt,
                text: chunk.text,
                times: chunk.times,
              } satisfies JsonOutput['logs']),
            );
          else printer.write(chunk);
        }
      } finally {
        // Flush the last line even if part of the log was unavailable.
        printer.flush();
      }
    });
}

/**
 * Reassembles log chunks, which may end mid-line, and prints whole lines. Each line is prefixed with its local time, if
 * known.
 */
class LogLinePrinter {
  readonly #context: Context;
  #partialLine = '';
  #attempt = 0;
  #timePrefix = '';

  constructor(context: Context) {
    this.#context = context;
  }

  write({ attempt, text, times }: LogChunkJson): void {
    if (attempt !== this.#attempt) this.flush();
    this.#attempt = attempt;
    const timeByLine = new Map(times?.map(({ line, at }) => [line, `${new Date(at).toTimeString().slice(0, 8)}  `]));
    const lines = (this.#partialLine + text).split('\n');
    for (const [index, line] of lines.entries()) {
      this.#timePrefix = timeByLine.get(index) ?? this.#timePrefix;
      if (index === lines.length - 1) this.#partialLine = line;
      else this.#context.out(this.#timePrefix + sanitizeLine(line));
    }
  }

  flush(): void {
    if (this.#partialLine !== '') this.#context.out(this.#timePrefix + sanitizeLine(this.#partialLine));
    this.#partialLine = '';
    this.#timePrefix = '';
  }
}
