import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { killGroup } from '../../../base/processes/run.ts';
import type { UserCodexCli } from './settings.ts';

/** Timeout for the account query, which may contact OpenAI. Keep it short, because it delays the peer's startup. */
const timeoutMs = 5_000;

const responseSchema = z.object({
  id: z.literal(2),
  result: z.object({ account: z.object({ type: z.string(), email: z.string().min(1) }) }),
});

/**
 * Returns the email of the ChatGPT account that the Codex CLI is logged in to, or null if unknown. Asks `codex
 * app-server`, because only the CLI may use that login.
 */
export async function readChatGptAccount(executable: string, { home, env }: UserCodexCli): Promise<string | null> {
  const child = spawn(executable, ['app-server'], {
    cwd: home,
    env,
    stdio: ['pipe', 'pipe', 'ignore'],
    detached: true,
  });
  const { promise, resolve } = Promise.withResolvers<string | null>();
  const timer = setTimeout(() => resolve(null), timeoutMs);
  child.once('error', () => resolve(null)).once('close', () => resolve(null));
  child.stdin.on('error', () => resolve(null));
  for (const message of [
    { id: 1, method: 'initialize', params: { clientInfo: { name: 'issue-mesh', version: '1' } } },
    { method: 'initialized' },
    { id: 2, method: 'account/read', params: { refreshToken: false } },
  ])
    child.stdin.write(`${JSON.stringify(message)}\n`);
  createInterface({ input: child.stdout }).on('line', (line) => {
    const response = parseJsonAs(responseSchema, line);
    if (response !== null) resolve(response.result.account.email);
  });
  try {
    return await promise;
  } finally {
    clearTimeout(timer);
    // Kill the whole process group: npm's wrapper script runs the binary as a child.
    killGroup(child.pid, 'SIGKILL');
  }
}
