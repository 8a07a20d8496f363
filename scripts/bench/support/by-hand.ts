import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

export interface Hands {
  /** The URL of the repository on the git server. */
  readonly url: string;
  /** The address that opens pull requests for it. */
  readonly pulls: string;
  readonly token: string;
  /** The person's clone. */
  readonly clone: string;
  /** What the agent does, as a shell command. */
  readonly agent: string;
}

/**
 * The same task done by a person who knows all commands: nothing is checked, and nothing survives a crash. Returns how
 * long it took in milliseconds, with the agent.
 */
export async function byHand(hands: Hands, branch: string, isCloned: boolean): Promise<number> {
  const { url, pulls, token, clone, agent } = hands;
  const basic = Buffer.from(`x-access-token:${token}`).toString('base64');
  const settings = [
    `http.extraHeader=Authorization: Basic ${basic}`,
    'user.name=A person',
    'user.email=a@example.test',
  ];
  const git = (...args: readonly string[]) =>
    run('git', [...settings.flatMap((one) => ['-c', one]), ...args], { cwd: isCloned ? clone : join(clone, '..') });
  const begun = performance.now();
  if (isCloned) await git('fetch', '--quiet');
  else await git('clone', '--quiet', url, clone);
  await git('-C', clone, 'switch', '--quiet', '--no-track', '--create', branch, 'origin/main');
  await run('/bin/sh', ['-c', agent], { cwd: clone });
  await git('-C', clone, 'add', '--all');
  await git('-C', clone, 'commit', '--quiet', '--message', 'Greet');
  await git('-C', clone, 'push', '--quiet', 'origin', branch);
  const body = JSON.stringify({ title: 'Greet', head: branch, base: 'main' });
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const answer = await fetch(pulls, { method: 'POST', headers, body });
  if (!answer.ok) throw new Error(`no pull request: ${await answer.text()}`);
  await answer.text();
  return performance.now() - begun;
}
