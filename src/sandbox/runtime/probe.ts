import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, realpath, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../base/exit.ts';
import { cleanUp } from '../../base/files/remove.ts';
import { lastLine } from '../../base/lines.ts';
import { run } from '../../base/processes/run.ts';
import { isWithin, tryRealpath } from '../files/visible-files.ts';
import { resolveNodePath } from '../processes/node-path.ts';
import { RuntimeSandbox, type RuntimeSandboxDeps } from './runtime.ts';

/**
 * Script that tries each forbidden action from inside the sandbox. It prints a line for each file or port that it can
 * reach.
 */
const probeScript = `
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
 * Verifies that sandbox-runtime really confines a command on this PC. The runtime is beta software, and the user may
 * have installed any version. Returns what went wrong, or null on success.
 */
export async function probeRuntime(deps: RuntimeSandboxDeps): Promise<string | null> {
  const folder = await realpath(await mkdtemp(join(tmpdir(), 'peer-probe-')));
  const server = createServer((client) => client.destroy());
  // Set `allowsServers` to false. Otherwise macOS would let the probe script reach every localhost port, including the
  // port of `server`, which must be unreachable.
  const sandbox = new RuntimeSandbox({ ...deps, peerHome: folder, allowHosts: [], allowsServers: false }, () => {});
  try {
    const clone = join(folder, 'clone');
    const mirror = join(folder, 'mirror');
    const hiddenFile = join(folder, 'marker');
    await Promise.all([mkdir(clone), mkdir(mirror), writeFile(hiddenFile, '')]);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const readOnlyTarget = join(mirror, 'written');
    const home = await tryRealpath(deps.userHome);
    const command = {
      file: resolveNodePath(),
      args: ['-e', probeScript, hiddenFile, readOnlyTarget, home, String(port)],
      cwd: clone,
      env: {},
      processTag: '',
      stdin: '/dev/null',
    };
    const attemptPaths = {
      clone,
      repositoryName: 'probe',
      writableDirs: [],
      readableDirs: [mirror],
      stateDir: join(folder, 'own'),
    };
    const confinedCommand = await sandbox.confine(
      command,
      { readablePaths: [], writablePaths: [], hosts: [] },
      attemptPaths,
    );
    const { file, args, cwd, env, visiblePaths = [] } = confinedCommand;
    const { failed, stdout, stderr } = await run(file, args, { cwd, env });
    if (failed || !existsSync(join(clone, 'ran'))) return lastLine(stderr) || 'it runs no command';
    const outputLines = stdout.split('\n');
    // On Linux, the parent folders of a visible path are visible too.
    const isLeak = (line: string): boolean =>
      line.startsWith('home/') && !visiblePaths.some((path) => isWithin(path, join(home, line.slice('home/'.length))));
    const violations = [
      outputLines.includes('marker') && 'read a hidden file',
      outputLines.some(isLeak) && 'list your home',
      existsSync(readOnlyTarget) && 'write to a read-only folder',
      outputLines.includes('port') && 'reach a forbidden port',
    ].filter((violation) => violation !== false);
    return violations.length === 0 ? null : `a command in it could ${violations.join(', ')}`;
  } catch (error) {
    return messageOf(error);
  } finally {
    server.close();
    await sandbox.close();
    await cleanUp(folder);
  }
}
