import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp } from 'node:fs/promises';
import { basename, delimiter, join } from 'node:path';
import { copyRegularFile } from '../../../base/files/regular-file.ts';
import { cleanUp } from '../../../base/files/remove.ts';
import { stripControlCharacters } from '../../../base/lines.ts';
import { folderOf, type Tree } from '../../../ecosystems/tree.ts';
import { awakeTime } from '../../../sandbox/limits/awake-clock.ts';
import { formatElapsed } from '../../../sandbox/limits/time-limits.ts';
import { resolveNodePath } from '../../../sandbox/processes/node-path.ts';
import { supervise } from '../../../sandbox/processes/supervised.ts';
import type { Service } from '../../pipeline.ts';
import type { Problem } from '../../results.ts';
import { portOf, type ServiceKind } from '../../service-kinds.ts';
import { Tail } from '../output/tail.ts';
import type { ShellOptions } from '../shell/shell.ts';
import { toExports } from '../variables.ts';
import type { ServerProgram } from './programs.ts';

const startTimeoutMs = 3 * 60_000;
const maxLogLength = 2_000;

export interface Server {
  /** Resolves when it accepts connections, or has a problem. */
  readonly started: Promise<void>;
  /** Also set if the server ends later. */
  problem: Problem | null;
  /** Kills it, and removes its data. */
  stop(): Promise<void>;
}

/**
 * Starts a server in the network of a working copy's sandbox. It sees none of the working copy's files, so unlike a
 * setup's server it may go on while the peer reads the clone. Its supervisor kills it if the peer dies.
 */
export async function startServer(
  service: Service,
  options: readonly string[],
  { kind, binFolder, readablePaths }: ServerProgram,
  { sandbox, paths, tagPrefix, tree }: Pick<ShellOptions, 'sandbox' | 'paths' | 'tagPrefix'> & { readonly tree: Tree },
): Promise<Server> {
  await mkdir(paths.stateDir, { recursive: true, mode: 0o700 });
  const root = await mkdtemp(join(paths.stateDir, 'service-'));
  const folder = join(root, 'files');
  await copyInitFiles(service, tree, join(folder, 'init'));
  const readyLine = randomUUID();
  const variables = {
    ...(await kind.variables(service)),
    PORT: String(portOf(service, kind)),
    NODE: resolveNodePath(),
  };
  const command = await sandbox.confine(
    {
      file: '/bin/sh',
      args: ['-c', [toExports(variables), toScript(kind, service, readyLine)].join('\n'), 'sh', ...options],
      cwd: folder,
      env: { PATH: [binFolder, process.env.PATH].join(delimiter), LANG: 'C', TZ: service.env.TZ || 'UTC' },
      processTag: `${tagPrefix}${randomUUID()}`,
      stdin: '/dev/null',
    },
    { readablePaths, writablePaths: [], hosts: [], isNobody: true },
    { clone: folder, repositoryName: 'service', writableDirs: [], readableDirs: [], stateDir: join(root, 'sandbox') },
  );
  const log = new Tail(maxLogLength);
  const { promise, resolve } = Promise.withResolvers<string | null>();
  const child = await supervise(command, (line) =>
    line === readyLine ? resolve(null) : log.push(stripControlCharacters(line)),
  );
  const cancelTimeout = awakeTime.after(startTimeoutMs, () =>
    resolve(`${kind.title} did not start within ${formatElapsed(startTimeoutMs)}`),
  );
  let isReady = false;
  const fail = (message: string): void => {
    server.problem ??= { message, tail: log.text };
  };
  const ended = child.done.then(() => fail(`${kind.title} ${isReady ? 'has ended' : 'did not start'}`));
  const server: Server = {
    problem: null,
    started: Promise.race([promise, ended]).then((message) => {
      cancelTimeout();
      isReady = true;
      if (message) fail(message);
    }),
    stop: async () => {
      await child.kill();
      await cleanUp(root);
    },
  };
  return server;
}

/** Each with its name in the container, which decides their order. They are part of the change, like a migration. */
export const listInitFiles = ({ initFiles }: Service, tree: Tree): Service['initFiles'] =>
  initFiles.flatMap(({ path, name }) =>
    tree.has(path)
      ? [{ path, name: basename(name || path) }]
      : tree.paths.filter((one) => folderOf(one) === path).map((one) => ({ path: one, name: basename(one) })),
  );

async function copyInitFiles(service: Service, tree: Tree, folder: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  for (const { path, name } of listInitFiles(service, tree))
    await copyRegularFile(join(tree.clone, path), join(folder, name), Infinity, tree.clone);
}

const toScript = (kind: ServiceKind, { env }: Service, readyLine: string): string => `set -e
${kind.initialize ?? ''}
${kind.start} >&2 &
server=$!
until { ${kind.probe}; } > /dev/null 2>&1; do kill -0 $server 2> /dev/null; sleep 0.05; done
${kind.configure ?? ''}
for file in init/*; do
  case $file in
    *.sql) ${kind.runSql ?? ':'} < "$file" ;;
    *.sql.gz) gzip -dc "$file" | ${kind.runSql ?? ':'} ;;
    *.sql.xz) xz -dc "$file" | ${kind.runSql ?? ':'} ;;
    *.sql.zst) zstd -dc "$file" | ${kind.runSql ?? ':'} ;;
    *.sh) (${toExports(env)}
      bash -e "$file") ;;
  esac
done >&2
echo ${readyLine}
wait $server`;
