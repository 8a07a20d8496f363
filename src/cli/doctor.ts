import { lstat, readdir, statfs } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { basename, join } from 'node:path';
import { nameText, printable, quoted } from '../base/console-text.ts';
import { messageOf } from '../base/exit.ts';
import { isBehindWslNat, isWsl, natText } from '../base/systems/wsl.ts';
import { bad, type Check, type Finding, good, warning } from '../daemon/checks/finding.ts';
import { checkStart } from '../daemon/checks/start-checks.ts';
import type { StartFlags } from '../daemon/start-options.ts';
import { agentsText } from '../facts/peer-text.ts';
import { withForeignFiles } from '../git/folders.ts';
import { git } from '../git/git.ts';
import { checkDisk, freeBytesOf } from '../git/space.ts';
import { listKept, sizeOf } from '../git/workspace/kept.ts';
import { checkToken } from '../github/api/access.ts';
import { gitHubSettings } from '../github/api/settings.ts';
import type { ControlClient } from '../peer/control/client.ts';
import { type Home, inspectHome, locateHome, nearestThere } from '../peer/home/home.ts';
import type { Context } from './context.ts';
import { rightsReports } from './github/rights.ts';
import { type GitHubLoginView, loginOfPeer } from './github/view.ts';
import { ServiceFiles } from './service/start-script.ts';

type Find<Of extends readonly unknown[]> = (...of: Of) => Promise<Finding | readonly Finding[]>;
type Env = Context['env'];

const leastSpaceBytes = 1024 ** 3;
/** A clone with its dependencies can have this many files. */
const leastFiles = 50_000;

/**
 * Checks everything that a peer needs, and what `peer start` with these flags would check. Never throws, and does not
 * create the state folder or an identity.
 */
export async function examine(
  { env, cwd }: Pick<Context, 'env' | 'cwd'>,
  client: ControlClient,
  flags: StartFlags,
): Promise<readonly Check[]> {
  const place = locateHome(env);
  const [home] = await runCheck('state folder', () => stateFolder(place));
  const ofHome = (name: string, find: Find<[Home]>): Promise<readonly Check[]> =>
    runCheck(name, async () => (home?.state === 'bad' ? warning('see the state folder') : find(place)));
  const start = { context: { env, cwd }, home: place, flags, isAlone: false, log: () => {} };
  const checks = await Promise.all([
    runCheck('node', async () => good(process.versions.node)),
    runCheck('git', async () => good((await git(['--version'])).stdout.trim().replace(/^git version /, ''))),
    home === undefined ? [] : [home],
    home?.state === 'bad'
      ? []
      : startChecks(start, client).catch((error) => [{ name: 'start', ...bad(messageOf(error)) }]),
    ofHome('secrets', (one) => secrets(one, env)),
    ofHome('store', damagedStores),
    ofHome('disk', space),
    ofHome('kept work', keptWork),
    ofHome('clones', foreignFiles),
    runCheck('GitHub', () => gitHub(env, client)),
    runCheck('GitHub rights', () => rightsReports(cwd, env, client)),
    runCheck('network', async () => ((await isBehindWslNat(env)) ? warning(natText) : interfaces())),
    runCheck('peer', () => peer(client)),
  ]);
  return checks.flat();
}

/** What the next start would find, and in its place what a running peer has. */
async function startChecks(start: Parameters<typeof checkStart>[0], client: ControlClient): Promise<readonly Check[]> {
  const { checks } = await checkStart(start);
  if (!(await client.isThere())) return checks;
  const { mesh, peers } = await client.peers();
  const self = peers.find((one) => one.self);
  const agents = self?.executor == null ? null : `${agentsText(self, Date.now())} (the running peer)`;
  const first = checks.find(({ name }) => name === 'executor');
  return checks.flatMap((check): readonly Check[] => {
    const { name, state, detail } = check;
    if (name === 'mesh') return [{ name, ...good(nameText(mesh)) }];
    if (name === 'sandbox' && state === 'good' && self?.sandbox === null)
      return [
        { name, ...warning('the running peer has none, but it would work here: restart it with `--sandbox auto`') },
      ];
    if (name !== 'executor' || agents === null) return [check];
    if (state === 'bad') return [{ name, ...warning(`${detail}; ${agents}`) }];
    return check === first ? [{ name, ...good(agents) }] : [];
  });
}

async function stateFolder(home: Home): Promise<Finding> {
  const { isThere } = await inspectHome(home);
  if (!isThere) return good(`${home.folder}, which the first \`peer start\` creates`);
  // After a disk error, the system may refuse writes to files that seem writable.
  const trouble = await checkDisk(home.folder, async () => Number.POSITIVE_INFINITY).then(() => null, messageOf);
  return trouble === null ? good(home.folder) : bad(`${home.folder} cannot be written (${trouble}): check the disk`);
}

const keyFileIn = ({ GITHUB_APP_PRIVATE_KEY_FILE: file }: Env): readonly string[] => (file ? [file] : []);

async function secrets(home: Home, env: Env): Promise<Finding> {
  const open: string[] = [];
  for (const file of [home.identity, home.mesh, join(home.service, ServiceFiles.environment), ...keyFileIn(env)]) {
    const found = await lstat(file).catch(() => null);
    if (found !== null && (found.mode & 0o077) !== 0) open.push(file);
  }
  return open.length === 0
    ? good('readable only by you')
    : bad(`other users can read them: run \`chmod 600 ${open.map(quoted).join(' ')}\``);
}

/** Stores that `peer start` could not read and moved away. */
async function damagedStores({ folder, store }: Home): Promise<Finding> {
  const names = await readdir(folder).catch(() => []);
  const damaged = names.filter((name) => name.startsWith(`${basename(store)}.damaged-`));
  if (damaged.length === 0) return good('not damaged');
  const paths = damaged.map((name) => join(folder, name)).join(', ');
  return warning(`a damaged store was moved to ${paths}: check the disk, and remove what you do not need`);
}

async function space(home: Home): Promise<Finding> {
  const folder = await nearestThere(home.folder);
  const [{ files, ffree }, freeBytes] = await Promise.all([statfs(folder), freeBytesOf(folder)]);
  const free = `${(freeBytes / 1024 ** 3).toFixed(1)} GiB free${isWsl() ? ', counting C: too' : ''}`;
  // File systems without such a limit report 0 of 0.
  if (files > 0 && ffree < leastFiles)
    return bad(`${free}, but only ${ffree} more files fit: remove some (see \`df -i\`)`);
  return freeBytes < leastSpaceBytes ? bad(`${free}: free some space for clones`) : good(free);
}

/** Clones that the peer cannot remove. */
async function foreignFiles({ work }: Home): Promise<readonly Finding[]> {
  const foreign = await withForeignFiles(work);
  if (foreign.length === 0) return [];
  const fix = `when no agent works, run \`sudo rm -r ${foreign.map(quoted).join(' ')}\``;
  return [warning(`clones contain files of another user, perhaps of a container, and stay on the disk: ${fix}`)];
}

/** Clones whose work is not saved anywhere else. */
async function keptWork({ work }: Home): Promise<Finding> {
  const kept = await listKept(work);
  if (kept.length === 0) return good('none');
  const mib = Math.ceil((await sizeOf(kept)) / 1024 ** 2);
  const what = kept.length === 1 ? '1 clone' : `${kept.length} clones`;
  return warning(
    `${what} with unpublished work, ${mib} MiB: copy what you need from ${work}/kept-*, and remove the rest`,
  );
}

/** Reports the login of the running peer, and that of this shell if the next start here would fail with it. */
async function gitHub(env: Env, client: ControlClient): Promise<readonly Finding[]> {
  const ofPeer = await loginOfPeer(client);
  if (ofPeer === null) return [loginFinding(await loginHere(env), '', '')];
  const running = loginFinding(ofPeer, 'the running peer: ', ', then run `peer stop` and `peer start`');
  // The login of `gh` is the same in every shell.
  const here = gitHubSettings(env).login.type === 'gh' ? null : await loginHere(env);
  return here?.type === 'refused' ? [running, warning(`this terminal: ${here.reason}`)] : [running];
}

function loginFinding(login: GitHubLoginView, who: string, then: string): Finding {
  switch (login.type) {
    case 'none':
      return warning(`${who}no login, so no pull requests: set GITHUB_TOKEN or run \`gh auth login\`${then}`);
    case 'valid':
      return good(`${who}logged in as ${login.login}`);
    case 'refused':
      return bad(`${who}${login.reason}${then}`);
  }
}

async function loginHere(env: Env): Promise<GitHubLoginView> {
  const token = await checkToken(env);
  return token.type === 'refused' ? { type: 'refused', reason: token.error.message } : token;
}

function interfaces(): Finding {
  const found = Object.entries(networkInterfaces()).flatMap(([name, all]) =>
    (all ?? []).flatMap(({ internal, family, address }) =>
      internal || family !== 'IPv4' ? [] : [`${name} ${address}`],
    ),
  );
  return found.length === 0
    ? warning('no network: connect this PC to one')
    : good(`${found.join(', ')}; if peers do not find each other, use \`peer start --peer ADDRESS\``);
}

async function peer(client: ControlClient): Promise<Finding | readonly Finding[]> {
  if (!(await client.isThere())) return warning('not running: start it with `peer start`');
  const { name, peers, refused, problems } = await client.peers();
  const found = [
    ...refused.map(({ reason }) => bad(printable(reason))),
    // Another person's mesh on the same network is not an error.
    ...problems.map(({ type, text }) => (type === 'other-mesh' ? warning : bad)(printable(text))),
  ];
  if (found.length > 0) return found;
  const others = peers.length - 1;
  return good(`${nameText(name)} is running and sees ${others} ${others === 1 ? 'other' : 'others'}`);
}

async function runCheck(name: string, find: Find<[]>): Promise<readonly Check[]> {
  try {
    return [await find()].flat().map((finding) => ({ name, ...finding }));
  } catch (error) {
    return [{ name, ...bad(messageOf(error)) }];
  }
}
