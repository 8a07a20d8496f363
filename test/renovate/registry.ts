import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

const dayMs = 24 * 3_600_000;

interface Release {
  readonly name: string;
  readonly version: string;
  readonly tarball: Buffer;
  readonly publishedAt: string;
}

/** An npm registry on loopback, whose packages have one file. */
export class Registry implements AsyncDisposable {
  url = '';
  readonly #folder: string;
  readonly #releases: Release[] = [];
  readonly #server = createServer(({ url = '' }, response) => {
    const body =
      this.#releases.find((release) => url === `/${tarballPathOf(release)}`)?.tarball ?? this.#describe(url.slice(1));
    const type = typeof body === 'string' ? 'application/json' : 'application/octet-stream';
    response.writeHead(body === null ? 404 : 200, { 'content-type': type, 'cache-control': 'no-store' }).end(body);
  });

  constructor(folder: string) {
    this.#folder = folder;
  }

  async start(): Promise<this> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`;
    return this;
  }

  publish(name: string, version: string, code: string, ageDays = 30): void {
    const folder = join(this.#folder, `${name}-${version}`);
    mkdirSync(join(folder, 'package'), { recursive: true });
    writeFileSync(join(folder, 'package', 'package.json'), JSON.stringify({ name, version }));
    writeFileSync(join(folder, 'package', 'index.js'), code);
    const tarball = execFileSync('tar', ['-cz', 'package'], { cwd: folder });
    this.#releases.push({ name, version, tarball, publishedAt: new Date(Date.now() - ageDays * dayMs).toISOString() });
  }

  #describe(name: string): string | null {
    const releases = this.#releases.filter((release) => release.name === name);
    if (releases.length === 0) return null;
    const toManifest = (release: Release) => ({
      name,
      version: release.version,
      dist: {
        tarball: this.url + tarballPathOf(release),
        integrity: `sha512-${hash('sha512', release.tarball, 'base64')}`,
      },
    });
    return JSON.stringify({
      name,
      'dist-tags': { latest: releases.at(-1)?.version },
      versions: Object.fromEntries(releases.map((release) => [release.version, toManifest(release)])),
      time: Object.fromEntries(releases.map(({ version, publishedAt }) => [version, publishedAt])),
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await once(this.#server.close(), 'close');
  }
}

const tarballPathOf = ({ name, version }: Release): string => `${name}/-/${name}-${version}.tgz`;
