import type { Command } from 'commander';
import { printable } from '../../base/console-text.ts';
import type { LogPieceJson } from '../../peer/control/shapes.ts';
import { connectToMesh } from '../connection.ts';
import type { Context } from '../context.ts';
import { LogStream } from '../follow/log-stream.ts';
import { taskHere } from '../github/task-here.ts';
import type { Printed } from '../output/printed.ts';
import { attemptNumber, taskArgument, taskHandle } from '../values.ts';

interface Flags {
  readonly attempt?: number;
  readonly follow?: boolean;
  readonly json?: boolean;
}

export function addLogs(program: Command, context: Context): void {
  program
    .command('logs')
    .description('show what an agent printed, on any PC')
    .argument('<id>', taskArgument, taskHandle)
    .option('--attempt <n>', 'which attempt (default: the latest)', attemptNumber)
    .option('-f, --follow', 'keep printing until the task has ended, including later attempts')
    .option('--json', 'as JSON, one object a line')
    .addHelpText('after', '\nExamples:\n  peer logs 3f9a --follow\n  peer logs 3f9a --attempt 1')
    .action(async (id: string, flags: Flags) => {
      await using connection = await connectToMesh(context, { needsTasks: true });
      const { client } = connection;
      const { attempt = null, follow = false, json } = flags;
      const asked = { id: await taskHere(context, client, id), attempt, follow };
      const lines = new Lines(context);
      try {
        for await (const piece of new LogStream(context, client, asked).pieces()) {
          if (json === true)
            context.out(
              JSON.stringify({
                attempt: piece.attempt,
                text: piece.text,
                times: piece.times,
              } satisfies Printed['logs']),
            );
          else lines.add(piece);
        }
      } finally {
        // If a part of the log is not available, the rest has been printed by then.
        lines.end();
      }
    });
}

/** Joins pieces, which may end anywhere, into lines. Each begins with its time on this PC's clock, if that is known. */
class Lines {
  readonly #context: Context;
  #rest = '';
  #attempt = 0;
  #time = '';

  constructor(context: Context) {
    this.#context = context;
  }

  add({ attempt, text, times }: LogPieceJson): void {
    if (attempt !== this.#attempt) this.end();
    this.#attempt = attempt;
    const timeAt = new Map(times?.map(({ line, at }) => [line, `${new Date(at).toTimeString().slice(0, 8)}  `]));
    const lines = (this.#rest + text).split('\n');
    for (const [index, line] of lines.entries()) {
      this.#time = timeAt.get(index) ?? this.#time;
      if (index === lines.length - 1) this.#rest = line;
      else this.#context.out(this.#time + printable(line));
    }
  }

  end(): void {
    if (this.#rest !== '') this.#context.out(this.#time + printable(this.#rest));
    [this.#rest, this.#time] = ['', ''];
  }
}
