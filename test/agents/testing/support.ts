import { beforeEach } from 'vitest';
import type { Executor } from '../../../src/agents/executors/executor.ts';
import type { VerifySettings } from '../../../src/project/settings.ts';
import type { Job } from '../../../src/protocol/agent.ts';
import type { TaskBody } from '../../../src/protocol/record.ts';
import { type Attempt, usePc } from '../pc.ts';
import { jobFor } from '../support.ts';

interface Start {
  readonly executor: string | Executor;
  readonly body?: Partial<TaskBody>;
  readonly settings?: Partial<VerifySettings>;
  readonly job?: Partial<Job>;
}

/** A PC whose agents get two rounds to fix failing tests, and whose results are pull requests. */
export function useVerify() {
  const pc = usePc();
  beforeEach(() => pc.opensPullRequests());
  const start = ({ executor, body, settings, job }: Start): Attempt =>
    pc.start(executor, { ...jobFor(pc.task(body)), ...job }, { verify: { commands: {}, maxFixes: 2, ...settings } });
  return { pc, start };
}

/** The trailer with the test result. */
export const verifyTrailer = 'Mesh-Verify';

/** Counts an agent's runs as `$n`, in a file beside the clone. */
export const counted = 'n=$(cat ../agent/runs 2>/dev/null || echo 0); n=$((n + 1)); echo $n > ../agent/runs;';
