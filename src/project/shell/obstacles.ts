import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { maxSubjectBytes, type Obstacle } from '../../protocol/causes.ts';
import { hiddenPathIn } from '../../sandbox/sharing.ts';

const localPort = /(?:localhost|127\.0\.0\.1|::1\]?|\bport|PGSQL)\W{1,3}(\d{2,5})\b/gi;
const mostClues = 2_000;

/**
 * Finds out whether a command has failed because of its sandbox. The output only points to a suspect. The suspect counts
 * if the sandbox has really blocked that host, or if this PC really has that file or service.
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
    for (const [, port] of text.matchAll(localPort)) this.#ports.add(Number(port));
    for (const entry of this.#blockedHosts()) if (text.includes(entry.replace(/:\d+$/, ''))) this.#hosts.add(entry);
    if (text.includes(`${this.#home}/`) && this.#linesWithPaths.length < mostClues) this.#linesWithPaths.push(text);
  }

  /** `visible` is what the sandbox shows, and `ownHome` is what it shows in the place of the person's home. */
  async find(visible: readonly string[], ownHome: string): Promise<Obstacle | null> {
    const [host] = this.#hosts;
    const listening = this.#ports.size === 0 ? [] : await listeningPorts();
    const port = [...this.#ports].find((one) => listening.includes(one));
    const path = await hiddenPathIn(this.#linesWithPaths, visible);
    // Compilers name files in their caches, which the person has too.
    const isHidden = path !== null && !existsSync(join(ownHome, path.slice(this.#home.length)));
    const found: readonly (Obstacle | false)[] = [
      host !== undefined && { code: 'blocked-host', subject: host },
      port !== undefined && { code: 'local-service', subject: `localhost:${port}` },
      isHidden && { code: 'hidden-path', subject: `~${path.slice(this.#home.length)}` },
    ];
    return (
      found.find((one): one is Obstacle => one !== false && Buffer.byteLength(one.subject) <= maxSubjectBytes) ?? null
    );
  }
}

/** The TCP ports on which programs of this PC listen: see proc_net(5). */
async function listeningPorts(): Promise<readonly number[]> {
  const tables = await Promise.all(
    ['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'latin1').catch(() => '')),
  );
  return [...tables.join('').matchAll(/^\s*\d+: \w+:(\w+) \w+:\w+ 0A /gm)].map(([, port = '']) =>
    Number.parseInt(port, 16),
  );
}
