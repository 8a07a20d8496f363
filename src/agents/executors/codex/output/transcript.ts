import { firstLine } from '../../../../base/lines.ts';
import type { OutputStream } from '../../../../sandbox/processes/supervised.ts';
import { JsonLines } from '../../cli/json-lines.ts';
import { denied, maxProgress, output, progress } from '../../cli/output.ts';
import type { ExecutorEvent } from '../../executor.ts';
import { type CodexEvent, type Item, parseEvent } from './events.ts';
import { inWordsOf, logLines } from './log-lines.ts';

/** How the CLI says that its turn has ended. */
export type TurnEnd = { readonly type: 'completed' } | { readonly type: 'failed'; readonly said: string };

/** Reads the output of one CLI run. It turns lines into events for the peer and keeps what determines the outcome. */
export class CodexTranscript {
  /** Whether the conversation has begun, or goes on. */
  hasBegun = false;
  end: TurnEnd | null = null;
  lastMessage: string | null = null;
  /** Whether the last line was real progress by the model or a tool, and not only another try to reach the API. */
  madeProgress = true;
  readonly #cwd: string;
  readonly #lines = new JsonLines();

  constructor(cwd: string) {
    this.#cwd = cwd;
  }

  take(piece: string, stream: OutputStream): readonly ExecutorEvent[] {
    this.madeProgress = false;
    const read = this.#lines.take(piece, stream);
    if ('events' in read) {
      this.madeProgress = read.isIncomplete;
      return read.events;
    }
    const event = parseEvent(read.json);
    if (event === null) return [];
    this.madeProgress = event.type !== 'error';
    const lines = logLines(event, this.#cwd).map((line) => output(line, stream));
    return [...lines, ...this.#on(event)];
  }

  #on(event: CodexEvent): readonly ExecutorEvent[] {
    switch (event.type) {
      case 'thread.started':
        this.hasBegun = true;
        return [];
      case 'turn.completed':
        this.end = { type: 'completed' };
        return [];
      case 'turn.failed':
        this.end = { type: 'failed', said: event.error.message };
        return [];
      case 'error':
        return briefly(event.message);
      case 'item.started':
        return briefly(inWordsOf(event.item, this.#cwd));
      case 'item.completed':
        return this.#onCompleted(event.item);
    }
  }

  #onCompleted(item: Item): readonly ExecutorEvent[] {
    if (item.type === 'agent_message') {
      this.lastMessage = item.text ?? null;
      return briefly(item.text ?? '');
    }
    if (item.status !== 'declined') return [];
    return [denied(item.type, inWordsOf(item, this.#cwd))];
  }
}

const briefly = (text: string): readonly ExecutorEvent[] => progress(firstLine(text, maxProgress));
