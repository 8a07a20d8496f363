/**
 * The relay starts the programs of an agent's CLI in the agent's sandbox, and not beside the login. This file writes what
 * both sandboxes need for it. All of that is mounted below `/run`, because an agent can replace the folders above a mount
 * point in its home or its clone.
 */
import { randomUUID } from 'node:crypto';
import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, isAbsolute, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellQuote } from '../../../base/console-text.ts';
import type { Mount } from '../../files/mount.ts';
import { nodeMounts } from '../../files/node-mounts.ts';
import { isSystemPath } from '../../files/system-files.ts';
import { resolveInstalledFile } from '../../processes/install-snapshot.ts';
import { resolveNodePath } from '../../processes/node-path.ts';
import { findExecutable } from '../../processes/search-path.ts';
import { type OwnSandboxNeeds, SandboxError } from '../../sandbox.ts';
import { relayBin, wrapperVariable } from '../layout.ts';

const root = dirname(relayBin);
/** The real programs that the relay itself needs, whose usual paths it may have taken over. */
const systemBin = join(root, 'system');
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

interface RelayOptions extends Pick<OwnSandboxNeeds, 'skippedCommands'> {
  /** An empty folder of the peer. */
  readonly folder: string;
  /** The agent's PATH. */
  readonly searchPath: string;
  /** The variables that no started program gets. */
  readonly withheldNames: readonly string[];
}

export async function writeRelay({ folder, searchPath, withheldNames, skippedCommands }: RelayOptions): Promise<Relay> {
  const socketName = `issue-mesh-relay-${randomUUID()}`;
  const [clientBin, serverBin] = [join(folder, 'client'), join(folder, 'server')];
  for (const bin of [clientBin, serverBin]) mkdirSync(bin);
  const { node, programOf, mounts } = await mountPrograms(folder);

  const stub = join(clientBin, 'shell');
  writeFileSync(
    stub,
    formatStub([node, programOf('relay-client'), socketName, withheldNames.join(',')], skippedCommands),
    {
      mode: 0o755,
    },
  );
  writeFileSync(join(serverBin, 'shell'), '#!/bin/sh\nexec bash -c "$1"\n', { mode: 0o755 });
  const covered = new Set([realpathSync('/bin/sh')]);
  for (const name of standIns) {
    symlinkSync('shell', join(clientBin, name));
    const path = await findProgram(name, searchPath);
    symlinkSync(path, join(serverBin, name));
    // A CLI also starts these by their usual paths.
    if (isSystemPath(realpathSync(path))) covered.add(realpathSync(path));
  }
  const systemMounts: Mount[] = [];
  for (const name of ['sh', 'bash', 'env', 'base64'])
    systemMounts.push(readOnly(join(systemBin, name), realpathSync(await findProgram(name, searchPath))));
  return {
    clientMounts: [
      ...mounts,
      ...systemMounts,
      readOnly(relayBin, clientBin),
      ...[...covered].map((path) => readOnly(path, stub)),
    ],
    serverMounts: [...mounts, readOnly(relayBin, serverBin)],
    serverCommand: [node, programOf('relay-server'), socketName],
    realShell: join(systemBin, 'sh'),
  };
}

const readOnly = (path: string, source: string): Mount => ({ type: 'read-only', path, source });

async function findProgram(name: string, searchPath: string): Promise<string> {
  const path = await findExecutable(['/usr/bin', '/bin', ...searchPath.split(delimiter).filter(isAbsolute)], name);
  if (path === null) throw new SandboxError(`the sandbox of a subscription's login needs \`${name}\`: install it`);
  return path;
}

/** Mounts Node and the relay's own code. Node's files keep their layout, because it finds its libraries by it. */
async function mountPrograms(folder: string) {
  const isBuilt = !import.meta.url.endsWith('.ts');
  const ownDir = fileURLToPath(new URL('.', import.meta.url));
  const codeDir = isBuilt ? resolveInstalledFile(ownDir) : join(ownDir, '../../..');
  const programDir = join(root, 'code', isBuilt ? '' : relative(codeDir, ownDir));
  writeFileSync(join(folder, 'package.json'), '{"type": "module"}');
  const node = resolveNodePath();
  const moved = (path: string): string => join(root, 'files', path);
  return {
    node: isSystemPath(node) ? node : moved(node),
    programOf: (name: string): string => join(programDir, `${name}.${isBuilt ? 'js' : 'ts'}`),
    mounts: [
      ...(await nodeMounts()).flatMap((mount) => ('source' in mount ? readOnly(moved(mount.path), mount.source) : [])),
      readOnly(join(root, 'code'), codeDir),
      readOnly(join(root, 'package.json'), join(folder, 'package.json')),
    ],
  };
}

/**
 * Returns the script that stands in for each program. Only a CLI that is itself a script gets a real interpreter. Node
 * starts with an empty environment, because `NODE_OPTIONS` may name a file of the agent.
 */
const formatStub = (clientCommand: readonly string[], skippedCommands: readonly string[]): string => `#!${systemBin}/sh
name=\${0##*/}
${skippedCommands.map((command) => `for word; do [ "$name $word" != ${shellQuote(command)} ] || exit 0; done`).join('\n')}
if [ -n "$${wrapperVariable}" ] && [ "$1" != -c ]; then
  case $name in sh | bash) exec ${systemBin}/$name "$@" ;; esac
fi
exec ${systemBin}/env -i ${clientCommand.map(shellQuote).join(' ')} "${relayBin}/$name" "$@" 3<<END
$(${systemBin}/base64 /proc/$$/environ)
END
`;
