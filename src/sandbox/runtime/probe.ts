import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, realpath, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../base/exit.ts';
import { nodeProgram } from '../../base/node-program.ts';
import { run } from '../../base/run.ts';
import { isIn, realOf } from '../files/visible-files.ts';
import { Runtime, type RuntimeParts } from './runtime.ts';

/** Tries each marker, and prints one line for each thing that it can see. */
const trial = `
const fs = require('node:fs');
const [marker, readOnly, home, port] = process.argv.slice(1);
const attempt = (action) => { try { action(); } catch {} };
attempt(() => fs.readFileSync(marker) && console.log('marker'));
attempt(() => fs.writeFileSync(readOnly, ''));
attempt(() => fs.readdirSync(home).forEach((name) => console.log('home/' + name)));
const socket = require('node:net').connect(port, '127.0.0.1', () => { console.log('port'); socket.destroy(); });
socket.on('error', () => {}).on('close', () => fs.writeFileSync('ran', ''));
`;

/**
 * Proves that the runtime confines a command on this PC: it is a beta, and the person chooses its version. Returns what
 * went wrong, or null.
 */
export async function probe(parts: RuntimeParts): Promise<string | null> {
  const folder = await realpath(await mkdtemp(join(tmpdir(), 'peer-probe-')));
  const server = createServer((client) => client.destroy());
  // Otherwise, macOS would allow the marker port like every port of localhost.
  const sandbox = new Runtime({ ...parts, peerHome: folder, allowHosts: [], allowsServers: false }, () => {});
  try {
    const [clone, mirror, marker] = [join(folder, 'clone'), join(folder, 'mirror'), join(folder, 'marker')];
    await Promise.all([mkdir(clone), mkdir(mirror), writeFile(marker, '')]);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const [written, home] = [join(mirror, 'written'), await realOf(parts.personHome)];
    const command = {
      file: await realpath(nodeProgram()),
      args: ['-e', trial, marker, written, home, String(port)],
      cwd: clone,
      env: {},
      mark: '',
      stdin: '/dev/null',
    };
    const places = { clone, name: 'probe', writable: [], readable: [mirror], own: join(folder, 'own') };
    const confined = await sandbox.confine(command, { readable: [], writable: [], hosts: [] }, places);
    const { file, args, cwd, env, visible = [] } = confined;
    const { failed, stdout, stderr } = await run(file, args, { cwd, env });
    if (failed || !existsSync(join(clone, 'ran'))) return stderr.trim().split('\n').at(-1) || 'it runs no command';
    const seen = stdout.split('\n');
    // On Linux, the folders that lead to a visible path are there too.
    const isLeak = (line: string): boolean =>
      line.startsWith('home/') && !visible.some((path) => isIn(path, join(home, line.slice('home/'.length))));
    const faults = [
      seen.includes('marker') && 'read a hidden file',
      seen.some(isLeak) && 'list your home',
      existsSync(written) && 'write to a read-only folder',
      seen.includes('port') && 'reach a forbidden port',
    ].filter((fault) => fault !== false);
    return faults.length === 0 ? null : `a command in it could ${faults.join(', ')}`;
  } catch (error) {
    return messageOf(error);
  } finally {
    server.close();
    await sandbox.close();
    await rm(folder, { recursive: true, force: true });
  }
}
