import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { findConversation } from '../../src/cli/work/conversations/find.ts';
import { exportConversation } from '../../src/cli/work/conversations/transfer.ts';
import { importSession } from '../cli/work/conversations.ts';
import { cleanEnv, type Env } from '../support/cli.ts';
import { git } from '../support/git/repository.ts';
import type { Bench } from './executor.ts';

/** A person with a home folder and a clone, who runs an agent's own program and trades its conversation with `bench`. */
export function personAt(bench: Bench, name: string, program: string, env: Env) {
  const home = join(bench.cwd, '..', name);
  const cwd = join(home, 'widgets');
  mkdirSync(cwd, { recursive: true });
  git(cwd, 'init', '--quiet');
  return {
    home,
    talk: async (...args: readonly string[]): Promise<string> => {
      const running = promisify(execFile)(program, args, { cwd, env: cleanEnv({ ...env, HOME: home }) });
      running.child.stdin?.end();
      return (await running).stdout;
    },
    handOver: async (): Promise<void> => {
      const conversation = await findConversation({ env: { HOME: home }, cwd }, cwd, null);
      bench.handoverModel = await exportConversation(conversation, bench.sessionDir);
    },
    /** Returns the arguments that continue the conversation. */
    takeBack: async (executor: string): Promise<readonly string[]> =>
      (await importSession(executor, bench.sessionDir, home, cwd, bench.handoverModel?.name))?.split(' ').slice(1) ??
      [],
  };
}
