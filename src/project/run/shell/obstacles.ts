import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { maxSubjectBytes } from '../../../protocol/causes.ts';
import type { CheckCause } from '../../../protocol/check-causes.ts';
import { findUnsharedHomePath } from '../../../sandbox/sharing.ts';

const localPortPattern = /(?:localhost|127\.0\.0\.1|::1\]?|\bport|PGSQL)\W{1,3}(\d{2,5})\b/gi;
const maxLinesWithPaths = 2_000;

/**
 * Detects whether a command failed because the sandbox denied it a host, a local service or a file. Collects hosts,
 * ports and paths from the output, and reports one only after confirming that the host was blocked, or that the service
 * or file exists on this PC.
 */
export class ObstacleFinder {
  readonly #mentionedPorts = new Set<number>();
  readonly #mentionedHosts = new Set<string>();
  readonly #linesWithPaths: string[] = [];
  readonly #home = homedir();
  readonly #getBlockedHosts: () => readonly string[];

  constructor(getBlockedHosts: () => readonly string[]) {
    this.#getBlockedHosts = getBlockedHosts;
  }

  push(line: string): void {
    const text = line.slice(0, 1_000);
    if (text.search(localPortPattern) >= 0)
      for (const [, port] of text.matchAll(localPortPattern)) this.#mentionedPorts.add(Number(port));
    for (const entry of this.#getBlockedHosts())
      if (text.includes(entry.replace(/:\d+$/, ''))) this.#mentionedHosts.add(entry);
    if (text.includes(`${this.#home}/`) && this.#linesWithPaths.length < maxLinesWithPaths)
      this.#linesWithPaths.push(text);
  }

  /**
   * Returns the first confirmed obstacle. `visiblePaths` are the paths that the sandbox exposes, and `sandboxHome` is
   * the folder that replaces the user's home.
   */
  async find(visiblePaths: readonly string[], sandboxHome: string): Promise<CheckCause | null> {
    const [host] = this.#mentionedHosts;
    const listeningPorts = this.#mentionedPorts.size === 0 ? [] : await readListeningPorts();
    const port = [...this.#mentionedPorts].find((candidate) => listeningPorts.includes(candidate));
    const path = await findUnsharedHomePath(this.#linesWithPaths, visiblePaths);
    // A path that also exists in the sandbox's home is not hidden. For example, compilers print cache paths that exist
    // in both homes.
    const isHidden = path !== null && !existsSync(join(sandboxHome, path.slice(this.#home.length)));
    const candidates: readonly (CheckCause | false)[] = [
      host !== undefined && { code: 'blocked-host', subject: host },
      port !== undefined && { code: 'local-service', subject: `localhost:${port}` },
      isHidden && { code: 'hidden-path', subject: `~${path.slice(this.#home.length)}` },
    ];
    return (
      candidates.find(
        (candidate): candidate is CheckCause =>
          candidate !== false && Buffer.byteLength(candidate.subject) <= maxSubjectBytes,
      ) ?? null
    );
  }
}

/** Returns the TCP ports on which processes of this PC listen. See proc_net(5). */
async function readListeningPorts(): Promise<readonly number[]> {
  const tables = await Promise.all(
    ['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'latin1').catch(() => '')),
  );
  return [...tables.join('').matchAll(/^\s*\d+: \w+:(\w+) \w+:\w+ 0A /gm)].map(([, port = '']) =>
    Number.parseInt(port, 16),
  );
}
