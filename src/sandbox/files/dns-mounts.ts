import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { readFileOrEmpty, realpathOrNull } from '../../base/files/inspect.ts';
import { type AllowList, isLoopback } from '../network/allow-list.ts';
import { resolverAddress } from '../network/gateway.ts';
import type { Mount } from './mount.ts';

/**
 * Writes the sandbox's resolv.conf and hosts files into `folder`, and returns mounts that put them in place of the
 * files in /etc.
 */
export async function createDnsMounts(
  folder: string,
  allowList: AllowList,
  serviceNames: readonly string[],
): Promise<readonly Mount[]> {
  const systemHostsFile = readFileOrEmpty('/etc/hosts');
  const serviceLines = serviceNames.filter((name) => /^[\w-]+$/.test(name)).map((name) => `127.0.0.1 ${name}\n`);
  const fileContents = {
    'resolv.conf': `nameserver ${resolverAddress}\n`,
    hosts: buildHostsFile(systemHostsFile, allowList) + serviceLines.join(''),
  };
  const mounts: Mount[] = [];
  for (const [name, text] of Object.entries(fileContents)) {
    // With systemd-resolved and on WSL, resolv.conf is a symlink to a file outside /etc.
    const path = realpathOrNull(join('/etc', name));
    if (path === null) continue;
    writeFileSync(join(folder, name), text);
    mounts.push({ type: 'read-only', path, source: join(folder, name) });
  }
  return mounts;
}

/**
 * Builds the sandbox's hosts file, keeping only loopback entries. Names on the allow-list are omitted, so that the
 * sandbox's DNS resolver answers for them: their real addresses are unreachable from the sandbox.
 */
export function buildHostsFile(systemHostsFile: string, allowList: AllowList): string {
  const lines = `127.0.0.1 localhost\n${systemHostsFile}\n127.0.0.1 ${hostname()}`.split('\n').flatMap((line) => {
    const [address = '', ...names] = line.replace(/#.*/, '').trim().split(/\s+/);
    const localNames = names.filter(
      (name) => name === 'localhost' || allowList.portsOf(name.toLowerCase()).length === 0,
    );
    return isLoopback(address) && localNames.length > 0 ? [`${address} ${localNames.join(' ')}\n`] : [];
  });
  return [...new Set(lines)].join('');
}
