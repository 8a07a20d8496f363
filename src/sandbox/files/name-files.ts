import { readFile, realpath, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { type AllowList, isLoopback } from '../network/allow-list.ts';
import { resolverAddress } from '../network/gateway.ts';
import type { Mount } from './visible-files.ts';

/** Writes the sandbox's own resolv.conf and hosts into `folder`, and mounts them over those of the system. */
export async function nameMounts(folder: string, allowed: AllowList): Promise<readonly Mount[]> {
  const hosts = await readFile('/etc/hosts', 'utf8').catch(() => '');
  const texts = { 'resolv.conf': `nameserver ${resolverAddress}\n`, hosts: hostsText(hosts, allowed) };
  const mounts: Mount[] = [];
  for (const [name, text] of Object.entries(texts)) {
    // With systemd-resolved and in WSL, resolv.conf is a link out of /etc.
    const path = await realpath(join('/etc', name)).catch(() => null);
    if (path === null) continue;
    await writeFile(join(folder, name), text);
    mounts.push({ type: 'read-only', path, source: join(folder, name) });
  }
  return mounts;
}

/** Keeps only names of this PC. An allowed name must go to the resolver, because its real address has no route here. */
export function hostsText(hosts: string, allowed: AllowList): string {
  const lines = `127.0.0.1 localhost\n${hosts}\n127.0.0.1 ${hostname()}`.split('\n').flatMap((line) => {
    const [address = '', ...names] = line.replace(/#.*/, '').trim().split(/\s+/);
    const kept = names.filter((name) => name === 'localhost' || allowed.portsOf(name.toLowerCase()).length === 0);
    return isLoopback(address) && kept.length > 0 ? [`${address} ${kept.join(' ')}\n`] : [];
  });
  return [...new Set(lines)].join('');
}
