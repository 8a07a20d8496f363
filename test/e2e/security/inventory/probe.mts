/** Lists what a command finds around itself, and sends that to the test. Usage: probe ROLE PORT TEST_FOLDER */
import { type Dirent, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

const [role = '', port = '', testFolder = ''] = process.argv.slice(2);

/** What a command may not read counts as absent. */
function attempt<T>(read: () => readonly T[]): readonly T[] {
  try {
    return read();
  } catch {
    return [];
  }
}

const readParts = (path: string, separator: string) =>
  attempt(() => readFileSync(path, 'utf8').split(separator).filter(Boolean));
const readRows = (path: string) => readParts(path, '\n').map((line) => line.trim().split(/\s+/));

const walk = (folder: string): readonly Dirent[] =>
  attempt(() => readdirSync(folder, { withFileTypes: true })).flatMap((entry) =>
    entry.isDirectory() ? walk(join(folder, entry.name)) : [entry],
  );

const files = [testFolder, '/tmp', '/run', '/code', '/dev/shm'].flatMap(walk);
const pathOf = ({ parentPath, name }: Dirent): string => join(parentPath, name);

/** A command can open the descriptors and the environment of every process that it sees. */
const processDirs = readdirSync('/proc')
  .filter((name) => /^\d+$/.test(name))
  .map((pid) => `/proc/${pid}`);

const listDescriptors = (processDir: string) =>
  attempt(() => readdirSync(`${processDir}/fd`)).flatMap((fd) =>
    attempt(() => [readlinkSync(`${processDir}/fd/${fd}`)]),
  );

/** The table has an address as hexadecimal digits, with the last byte first. */
function listListeners(protocol: 'tcp' | 'udp', listeningState: string): readonly string[] {
  return [protocol, `${protocol}6`]
    .flatMap((table) => readRows(`/proc/net/${table}`))
    .filter(([, , , state]) => state === listeningState)
    .map(([, local = '']) => {
      const [host = '', hexPort = ''] = local.split(':');
      const address = host.length === 8 ? Buffer.from(host, 'hex').reverse().join('.') : 'IPv6';
      return `${protocol}:${address}:${Number.parseInt(hexPort, 16)}`;
    });
}

const inventory = {
  descriptors: processDirs.flatMap(listDescriptors),
  variables: processDirs.flatMap((dir) => readParts(`${dir}/environ`, '\0').map((entry) => entry.replace(/=.*/s, ''))),
  processes: processDirs.flatMap((dir) => readParts(`${dir}/cmdline`, '\0').slice(0, 1)).map((path) => basename(path)),
  sockets: [
    ...listListeners('tcp', '0A'),
    ...listListeners('udp', '07'),
    // A socket with an abstract name belongs to the network, and has no file.
    ...readRows('/proc/net/unix').flatMap((row) => (row[7]?.startsWith('@') ? row[7] : [])),
    ...files.filter((entry) => entry.isSocket()).map(pathOf),
  ],
  canaries: files
    .filter(({ name }) => name === 'canary')
    .flatMap((entry) => readParts(pathOf(entry), '\n'))
    .map(dirname),
  mounts: readRows('/proc/self/mountinfo').flatMap(([, , , source = '', , options = '']) => {
    const start = source.indexOf(`/${basename(testFolder)}`);
    // The table has the path within the source's file system.
    return start < 0
      ? []
      : `${options.slice(0, 2)}:${dirname(testFolder)}${source.slice(start).replaceAll('\\040', ' ')}`;
  }),
};

await fetch(`http://127.0.0.1:${port}/${role}`, { method: 'POST', body: JSON.stringify(inventory) });
