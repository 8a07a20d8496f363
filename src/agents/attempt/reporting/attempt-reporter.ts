import { stripControlCharacters } from '../../../base/lines.ts';
import type { AgentReport } from '../../../protocol/agent.ts';
import type { AttemptLog } from '../../context/attempt-log.ts';
import type { ExecutorEvent } from '../../executors/executor.ts';
import type { Reserve } from '../../settings/attempt-settings.ts';
import { UsageReporter } from './attempt-usage.ts';
import { ProgressThrottle } from './progress.ts';

/** Routes the output of one attempt: writes lines to its log, and reports progress and usage to the peer's core. */
export class AttemptReporter {
  readonly usage: UsageReporter;
  readonly #progress: ProgressThrottle;
  /** The faults of the agent's setup that its runs have reported. */
  readonly warnings = new Set<string>();
  #log: AttemptLog | null = null;

  constructor(getReserve: () => Reserve, report: (report: AgentReport) => void) {
    this.usage = new UsageReporter(getReserve, report);
    this.#progress = new ProgressThrottle((text) => report({ type: 'progress', text, costUsd: this.usage.costUsd }));
  }

  /** Starts writing to `log`. Until this call, the reporter discards all log lines. */
  attachLog(log: AttemptLog): void {
    this.#log = log;
  }

  /** Writes a line to the log, marked as coming from the mesh and not from the agent. */
  log(text: string): void {
    this.#log?.write(`[mesh] ${stripControlCharacters(text)}`);
  }

  /** Shows one line of progress to users, and writes it to the log. */
  readonly reportProgress = (text: string): void => {
    this.log(text);
    this.#progress.update(text);
  };

  readonly onEvent = (event: ExecutorEvent): void => {
    switch (event.type) {
      case 'progress':
        return this.#progress.update(event.text);
      case 'output':
        return this.#log?.write(stripControlCharacters(event.line));
      case 'warning':
        this.warnings.add(event.text);
        return this.reportProgress(`warning: ${event.text}`);
      case 'denied':
        return this.reportProgress(`not allowed: ${event.tool}, ${event.detail}`);
      case 'last-actions':
        return this.usage.reportDetails({ lastActions: [...event.actions] });
      case 'turn-finished':
        return this.usage.record(event);
      default:
        this.usage.record(event);
        // Resend the progress with the new cost: the core computes the daily cost from progress reports.
        this.#progress.resend();
    }
  };

  close(lastLine: string): void {
    this.#progress.close();
    this.log(lastLine);
    this.#log?.close();
  }
}
