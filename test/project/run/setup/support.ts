import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach } from 'vitest';
import type { AgentRunnerOptions } from '../../../../src/agents/context/runner-options.ts';
import { defaultSetup, type SetupSettings } from '../../../../src/project/settings.ts';
import type { Job } from '../../../../src/protocol/agent.ts';
import type { TaskBody } from '../../../../src/protocol/record.ts';
import { type Attempt, usePc, type Worker } from '../../../agents/pc.ts';
import { jobFor } from '../../../agents/support.ts';

interface Start {
  readonly executor?: Worker;
  readonly body?: Partial<TaskBody>;
  readonly setup?: Partial<SetupSettings>;
  readonly job?: Partial<Job>;
  readonly options?: Partial<AgentRunnerOptions>;
}

/** A PC that prepares clones. Nothing tests the results. */
export function useSetup() {
  const pc = usePc();
  const path = process.env.PATH;
  afterEach(() => {
    process.env.PATH = path;
  });
  const start = ({ executor = 'echo b > b.txt', body, setup, job, options }: Start): Attempt =>
    pc.start(
      executor,
      { ...jobFor(pc.task(body)), ...job },
      { verify: { commands: { [pc.origin]: false }, maxFixes: 1 }, setup: { ...defaultSetup, ...setup }, ...options },
    );
  let tasks = 0;
  /** Runs a task in a new process of the peer. `seen` is what the agent has written to `seen.txt`. */
  async function work(executor: string, options: Partial<AgentRunnerOptions> = {}, body: Partial<TaskBody> = {}) {
    tasks += 1;
    const attempt = start({
      executor: `: > seen.txt; ${executor}`,
      body: { title: `Task ${tasks}`, ...body },
      options: { verify: { commands: {}, maxFixes: 0 }, freeBytes: async () => 100 * 1024 ** 3, ...options },
    });
    const [{ verified }, log] = [await attempt.published(), await attempt.log()];
    await attempt.agents.close();
    const { task } = attempt.job;
    const files = pc.filesOf(task);
    const said = (word: string) => log.match(new RegExp(`(?<=^(?:\\[[\\w ]+] )?${word} ).*`, 'gm')) ?? [];
    const read = (path: string) => pc.fileOf(task, path);
    return { verified, log, said, read, seen: files.includes('seen.txt') ? read('seen.txt') : null, files };
  }

  return {
    pc,
    start,
    work,
    /** Puts a program before all others. */
    has: (name: string, script: string): void => {
      const folder = join(pc.folder, 'bin');
      mkdirSync(folder, { recursive: true });
      writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`);
      chmodSync(join(folder, name), 0o755);
      process.env.PATH = `${folder}:${path}`;
    },
  };
}
