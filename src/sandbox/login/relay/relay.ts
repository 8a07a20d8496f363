/**
 * The relay starts the programs of an agent's CLI in the agent's sandbox, and not beside the login. This file writes what
 * both sandboxes need for it. All of that is mounted below `/run`, because an agent can replace the folders above a mount
 * point in its home or its clone.
 */
import { randomUUID } from 'node:crypto';
import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Mount } from '../../files/mount.ts';
import { isSystemPath } from '../../files/system-files.ts';
import { resolveInstalledFile } from '../../processes/install-snapshot.ts';
import { resolveNodePath } from '../../processes/node-path.ts';
import { findExecutable } from '../../processes/search-path.ts';
import { type OwnSandboxNeeds, SandboxError } from '../../sandbox.ts';
import { relayBin } from '../layout.ts';
import { type ClientOptions, clientPrograms, formatClientScript } from './client-script.ts';

const root = dirname(relayBin);
/** The real programs that the relay itself needs, whose usual paths it may have taken over. */
const systemBin = join(root, 'system');
const serverPath = join(root, 'server.mjs');
/** A run from the source uses the build too, because the sandbox shows only this one file. */
const builtServerPath = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? '../../../../dist/relay-server.js' : './relay-server.js', import.meta.url),
);
const standIns = ['sh', 'bash', 'git'];

export interface Relay {
  /** The mounts of the login's sandbox. */
  readonly clientMounts: readonly Mount[];
  /** The mounts of the agent's sandbox. */
  readonly serverMounts: readonly Mount[];
  readonly serverCommand: readonly string[];
  /** A shell that really runs in the login's sandbox. */
  readonly realShell: string;
}

interface RelayOptions
  extends Pick<ClientOptions, 'skippedCommands' | 'withheldNames'>,
    Pick<OwnSandboxNeeds, 'scripts'> {
  /** An empty folder of the peer. */
  readonly folder: string;
  /** The agent's PATH. */
  readonly searchPath: string;
}

export async function writeRelay({ folder, searchPath, scripts, ...clientOptions }: RelayOptions): Promise<Relay> {
  const secret = randomUUID();
  const [clientBin, serverBin] = [join(folder, 'client'), join(folder, 'server')];
  for (const bin of [clientBin, serverBin]) mkdirSync(bin);

  const stub = join(clientBin, 'shell');
  writeFileSync(stub, formatClientScript({ ...clientOptions, systemBin, secret }), { mode: 0o755 });
  writeFileSync(join(serverBin, 'shell'), '#!/bin/sh\nexec bash -c "$1"\n', { mode: 0o755 });
  for (const [name, script] of Object.entries(scripts))
    writeFileSync(join(clientBin, name), `#!${systemBin}/bash -p\n${script}`, { mode: 0o755 });
  const covered = new Set([realpathSync('/bin/sh')]);
  for (const name of standIns) {
    symlinkSync('shell', join(clientBin, name));
    const path = await findProgram(name, searchPath);
    symlinkSync(path, join(serverBin, name));
    // A CLI also starts these by their usual paths.
    if (isSystemPath(realpathSync(path))) covered.add(realpathSync(path));
  }
  const systemMounts: Mount[] = [];
  for (const name of clientPrograms)
    systemMounts.push(readOnly(join(systemBin, name), realpathSync(await findProgram(name, searchPath))));
  return {
    clientMounts: [...systemMounts, readOnly(relayBin, clientBin), ...[...covered].map((path) => readOnly(path, stub))],
    serverMounts: [readOnly(relayBin, serverBin), readOnly(serverPath, resolveInstalledFile(builtServerPath))],
    serverCommand: [resolveNodePath(), serverPath, secret],
    realShell: join(systemBin, 'sh'),
  };
}

const readOnly = (path: string, source: string): Mount => ({ type: 'read-only', path, source });

async function findProgram(name: string, searchPath: string): Promise<string> {
  const path = await findExecutable(['/usr/bin', '/bin', ...searchPath.split(delimiter).filter(isAbsolute)], name);
  if (path === null) throw new SandboxError(`the sandbox of a subscription's login needs \`${name}\`: install it`);
  return path;
}
