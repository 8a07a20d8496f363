import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { maxSubjectBytes, type Obstacle } from '../../protocol/causes.ts';
import { findHiddenHomePath } from '../../sandbox/sharing.ts';

const localPortPattern = /(?:localhost|127\.0\.0\.1|::1\]?|\bport|PGSQL)\W{1,3}(\d{2,5})\b/gi;
const maxLinesWithPaths = 2_000;

/**
 * Detects whether a command failed because of its sandbox. Hosts, ports and paths in the output are only candidates. A
 * candidate counts if the sandbox actually blocked the host, or if the file or service actually exists on this PC.
 */
export class ObstacleFinder {
  readonly #ports = new Set<number>();
  readonly #hosts = new Set<string>();
  readonly #linesWithPaths: string[] = [];
  readonly #home = homedir();
  readonly #blockedHosts: () => readonly string[];

  constructor(blockedHosts: () => readonly string[]) {
    this.#blockedHosts = blockedHosts;
  }

  push(line: string): void {
    const text = line.slice(0, 1_000);
    for (const [, port] of text.matchAll(localPortPattern)) this.#ports.add(Number(port));
    for (const entry of this.#blockedHosts()) if (text.includes(entry.replace(/:\d+$/, ''))) this.#hosts.add(entry);
    if (text.includes(`${this.#home}/`) && this.#linesWithPaths.length < maxLinesWithPaths)
      this.#linesWithPaths.push(text);
  }

  /**
   * Returns the first confirmed obstacle. `visiblePaths` are the paths that the sandbox exposes, and `sandboxHome` is
   * the folder that replaces the user's home.
   */
  async find(visiblePaths: readonly string[], sandboxHome: string): Promise<Obstacle | null> {
    const [host] = this.#hosts;
    const listening = this.#ports.size === 0 ? [] : await readListeningPorts();
    const port = [...this.#ports].find((candidate) => listening.includes(candidate));
    const path = await findHiddenHomePath(this.#linesWithPaths, visiblePaths);
    // Ignore a path that also exists in the sandbox's home: compilers print cache paths that the user has too.
    const isHidden = path !== null && !existsSync(join(sandboxHome, path.slice(this.#home.length)));
    const candidates: readonly (Obstacle | false)[] = [
      host !== undefined && { code: 'blocked-host', subject: host },
      port !== undefined && { code: 'local-service', subject: `localhost:${port}` },
      isHidden && { code: 'hidden-path', subject: `~${path.slice(this.#home.length)}` },
    ];
    return (
      candidates.find(
        (candidate): candidate is Obstacle =>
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
