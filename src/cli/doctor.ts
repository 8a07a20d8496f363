import { existsSync } from 'node:fs';
import { lstat, readdir, statfs } from 'node:fs/promises';
import { homedir, networkInterfaces } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { cliProfiles } from '../base/agents/profiles.ts';
import { pluralize, sanitizeLine, sanitizeName, shellQuote } from '../base/console-text.ts';
import { messageOf } from '../base/exit.ts';
import { describeUndeletable, listUndeletable } from '../base/files/remove.ts';
import type { Environment } from '../base/process-context.ts';
import { isLinux } from '../base/systems/linux.ts';
import { isBehindWslNat, isWsl, wslNatWarning } from '../base/systems/wsl.ts';
import { probeAgent } from '../daemon/checks/agent-probe.ts';
import { probeDevices } from '../daemon/checks/device-checks.ts';
import { badFinding, type Check, type Finding, goodFinding, warningFinding } from '../daemon/checks/finding.ts';
import { listClockProblems } from '../daemon/checks/forge-clock.ts';
import { runSelfTest } from '../daemon/checks/self-test.ts';
import { checkSnapPrograms } from '../daemon/checks/snap-programs.ts';
import { checkStart, type StartReport } from '../daemon/checks/start-checks.ts';
import { readLogin } from '../daemon/requests/forge.ts';
import { loadNormalizedConfig } from '../daemon/startup/config.ts';
import type { StartFlags } from '../daemon/startup/start-options.ts';
import { confirmSkew } from '../forge/clock.ts';
import { forgeAddress } from '../forge/http/address.ts';
import { openForge } from '../forge/open.ts';
import { freeBytesOf, minFreeGibToKeepWarm, requireWritableDisk } from '../git/disk-space.ts';
import { git } from '../git/git.ts';
import { listRetainedWorkspaces, retainedSizeBytes } from '../git/workspace/retained/retained.ts';
import type { ControlClient } from '../peer/control/client.ts';
import type { RouteReply } from '../peer/control/routes.ts';
import { findExistingAncestor, type Home, inspectHome, locateHome } from '../peer/home/home.ts';
import { readStoreLoss } from '../peer/home/store-loss.ts';
import { formatProblem } from '../peer/problems.ts';
import { findMicromamba } from '../project/run/tools/micromamba.ts';
import { findTools } from '../sandbox/files/tools.ts';
import { probeWakeLock } from '../sandbox/processes/keep-awake.ts';
import { explainSecretScripts } from '../sandbox/sharing.ts';
import { agentsText, unavailableText } from '../view/text/peer-text.ts';
import { checkOtherPcs } from './config/doctor-rows.ts';
import type { Context } from './context.ts';
import { fetchPeerLogin } from './forge/peer-queries.ts';
import { adviseOnLogin, checkForgePermissions } from './forge/permissions.ts';
import { ServiceFiles } from './service/start-script.ts';

type CheckFunction<Args extends readonly unknown[]> = (...args: Args) => Promise<Finding | readonly Finding[]>;

const minFreeBytes = 1024 ** 3;
/** Minimum number of free inodes: enough for one clone with its dependencies. */
const minFreeInodes = 50_000;
const problemsWithOwnRow = ['store-lost', 'undeletable-files'];
/**
 * A PC works in spite of someone else's mesh on the network, a local network that it may not use, a PC that cannot test,
 * a failed claim, or a small skew.
 */
const harmlessProblems = [
  'other-mesh',
  'mdns-port-taken',
  'sending-refused',
  'unfit',
  'claim-failed',
  'forge-clock-differs',
  'settings-pending',
];
const unusedSandboxWarning =
  'the running peer does not use a sandbox, although one works on this PC: restart the peer with `--sandbox auto`';

/**
 * Runs all checks of `peer doctor`, including the startup checks of `peer start` with the given flags. Never throws,
 * and does not create the state folder or an identity.
 */
export async function runDoctorChecks(
  { env, cwd }: Pick<Context, 'env' | 'cwd'>,
  client: ControlClient,
  flags: StartFlags,
): Promise<readonly Check[]> {
  const home = locateHome(env);
  const [stateFolderCheck] = await runCheck('state folder', () => checkStateFolder(home));
  const runIfStateFolderUsable = (name: string, checkFunction: CheckFunction<[Home]>): Promise<readonly Check[]> =>
    runCheck(name, async () =>
      stateFolderCheck?.state === 'bad' ? warningFinding('see the state folder') : checkFunction(home),
    );
  const startOptions = { context: { env, cwd }, home, flags, isAlone: false, log: () => {} };
  const startReport =
    stateFolderCheck?.state === 'bad'
      ? null
      : runStartupChecks(startOptions, client).catch((error) => ({
          checks: [{ name: 'start', ...badFinding(messageOf(error)) }],
          hasSandbox: false,
        }));
  // This makes the running peer read its files, so that its row reports an edit of a moment ago.
  const otherPcChecks = runCheck('other PCs', () => checkOtherPcs({ env }));
  const checks = await Promise.all([
    runCheck('node', async () => goodFinding(process.versions.node)),
    runCheck('git', async () => goodFinding((await git(['--version'])).stdout.trim().replace(/^git version /, ''))),
    stateFolderCheck === undefined ? [] : [stateFolderCheck],
    startReport?.then((report) => report.checks) ?? [],
    runIfStateFolderUsable('secrets', (checkedHome) => checkSecretPermissions(checkedHome, env)),
    runIfStateFolderUsable('your home', (checkedHome) => listSharedHomePaths(checkedHome, env)),
    runIfStateFolderUsable('tools', (checkedHome) => checkToolInstaller(checkedHome, env)),
    runCheck('tools', async () => ((await startReport)?.hasSandbox ? checkSnapPrograms(env.PATH) : [])),
    runIfStateFolderUsable('sleep', (checkedHome) => checkSleep(checkedHome, env, flags)),
    runIfStateFolderUsable('store', checkStore),
    runIfStateFolderUsable('disk', checkDiskSpace),
    runIfStateFolderUsable('kept work', checkUnsavedWork),
    runIfStateFolderUsable('clones', (checkedHome) => checkUndeletableFiles(checkedHome, client)),
    runCheck(forgeAddress(env).name, () => checkForgeLogin(cwd, env, client)),
    runCheck(`${forgeAddress(env).name} rights`, () => checkForgePermissions(cwd, env, client)),
    runCheck('network', async () =>
      (await isBehindWslNat(env)) ? warningFinding(wslNatWarning) : checkNetworkInterfaces(),
    ),
    otherPcChecks.then(() => runCheck('peer', () => checkPeer(client))),
    otherPcChecks,
  ]);
  // Without a sandbox, agents see the whole home, as the line on the sandbox says.
  const hasSandbox = (await startReport)?.hasSandbox === true;
  return checks.flat().filter(({ name }) => hasSandbox || name !== 'your home');
}

/** Returns the doctor's last line, or null. A missing agent or token is only a warning, and would look like a pass. */
export async function describeWhatIsMissing(
  { env, cwd }: Pick<Context, 'env' | 'cwd'>,
  client: ControlClient,
  checks: readonly Check[],
): Promise<string | null> {
  const badCount = checks.filter(({ state }) => state === 'bad').length;
  if (badCount > 0) return `Fix the ${badCount === 1 ? 'row' : 'rows'} marked BAD, then run \`peer doctor\` again.`;
  const hasPassed = (name: string): boolean => checks.some((check) => check.name === name && check.state === 'good');
  const runningPeer = (await client.isPeerRunning()) ? (await client.peers()).peers.find(({ self }) => self) : null;
  const hasAgent = runningPeer ? runningPeer.executor !== null : hasPassed('executor');
  const { name } = forgeAddress(env);
  const loginAdvice = await adviseOnLogin(cwd, env);
  const restartHint = runningPeer ? ' Then run `peer stop` and `peer start`.' : '';
  if (!hasAgent) {
    const credentialsHint = hasPassed(name)
      ? ''
      : ` To work on issues, you also need ${name} credentials: ${loginAdvice}.`;
    const programs = cliProfiles.map(({ program }) => `\`${program}\``).join(' or ');
    return `This PC cannot work on tasks yet, because it has no agent. Log in to ${programs}, set ANTHROPIC_API_KEY, or pass your own agent with --command.${credentialsHint}${restartHint}`;
  }
  if (hasPassed(name)) return null;
  return `This PC cannot work on ${name} issues yet, because it has no ${name} credentials. To add them, ${loginAdvice}.${restartHint} To work without ${name}, run \`peer run --prompt "…" --repo .\``;
}

/**
 * Runs the startup checks of `peer start`, which predict the mesh, sandbox and agents that a new peer would use, and
 * tries to start those agents and a task's commands.
 */
async function runStartupChecks(startOptions: Parameters<typeof checkStart>[0], client: ControlClient) {
  const report = await checkStart(startOptions);
  const isPeerRunning = await client.isPeerRunning();
  const [agentProbes, selfTest] = await Promise.all([probeAgents(report), probeCommands(report)]);
  const probes = agentProbes.map((check) => (isPeerRunning ? asTerminalCheck(check) : check));
  const checks = isPeerRunning ? await describeRunningPeer(report, client) : report.checks;
  const afterAgents = checks.findLastIndex(({ name }) => name === 'executor') + 1;
  const hasSandbox = report.hasSandbox && checks.every(({ detail }) => detail !== unusedSandboxWarning);
  const withProbes = checks.toSpliced(afterAgents, 0, ...probes);
  const afterSandbox = withProbes.findLastIndex(({ name }) => name === 'sandbox') + 1;
  return { checks: withProbes.toSpliced(afterSandbox, 0, ...selfTest), hasSandbox };
}

/** A running peer, such as the service, may have other keys than this terminal. */
const asTerminalCheck = ({ name, state, detail }: Check): Check => ({
  name,
  state: state === 'bad' ? 'warning' : state,
  detail: `with the variables of this terminal, ${detail}`,
});

async function probeCommands({ startup }: StartReport): Promise<readonly Check[]> {
  if (startup === null) return [];
  const { sandboxes } = startup.offer;
  return [
    ...(await runCheck('self-test', () => runSelfTest(sandboxes))),
    ...(await runCheck('devices', () => probeDevices(sandboxes))),
  ];
}

async function probeAgents({ startup }: StartReport): Promise<readonly Check[]> {
  if (startup === null || 'reason' in startup.offer.agentChoice) return [];
  const { agentChoice, reviewerChoice: reviewer, sandboxes } = startup.offer;
  const authors = agentChoice.agents.map(({ executor }) => executor);
  const hasOwnReviewer = reviewer !== null && 'run' in reviewer && authors.every(({ name }) => name !== reviewer.name);
  const findings = await Promise.all([
    ...authors.map((executor) => probeAgent(executor, sandboxes, startup.options)),
    hasOwnReviewer ? probeAgent(reviewer, sandboxes, { model: null, effort: null }) : [],
  ]);
  return findings.flat().map((finding) => ({ name: 'agent start', ...finding }));
}

/** Replaces the predictions of the startup checks by the actual values of the running peer. */
async function describeRunningPeer(
  { checks, hasSandbox }: StartReport,
  client: ControlClient,
): Promise<readonly Check[]> {
  const { mesh, peers } = await client.peers();
  const localPeer = peers.find((candidate) => candidate.self);
  const { billing = [] } = await client.call('node');
  const runningAgentsText =
    localPeer?.executor == null
      ? null
      : [`${agentsText(localPeer, Date.now())} (the running peer)`, ...billing].join('; ');
  const firstExecutorCheck = checks.find(({ name }) => name === 'executor');
  return checks.flatMap((check): readonly Check[] => {
    const { name, state, detail } = check;
    if (name === 'mesh') return [{ name, ...goodFinding(sanitizeName(mesh)) }];
    if (name === 'sandbox' && hasSandbox && localPeer?.sandbox === null)
      return [{ name, ...warningFinding(unusedSandboxWarning) }];
    if (name !== 'executor' || runningAgentsText === null) return [check];
    if (state === 'bad') return [{ name, ...warningFinding(`${detail}; ${runningAgentsText}`) }];
    return check === firstExecutorCheck ? [{ name, ...goodFinding(runningAgentsText) }] : [];
  });
}

async function checkStateFolder(home: Home): Promise<Finding> {
  const { exists } = await inspectHome(home);
  if (!exists) return goodFinding(`${home.folder}, which the first \`peer start\` creates`);
  // Test with a real write: after a disk error, the system may reject writes although the permissions allow them.
  const writeError = await requireWritableDisk(home.folder, async () => Number.POSITIVE_INFINITY).then(
    () => null,
    messageOf,
  );
  return writeError === null
    ? goodFinding(home.folder)
    : badFinding(`${home.folder} cannot be written (${writeError}): check the disk`);
}

const appKeyFiles = ({ GITHUB_APP_PRIVATE_KEY_FILE: file }: Environment): readonly string[] => (file ? [file] : []);

async function checkSecretPermissions(home: Home, env: Environment): Promise<Finding> {
  const exposedFiles: string[] = [];
  for (const file of [home.identity, home.mesh, join(home.service, ServiceFiles.environment), ...appKeyFiles(env)]) {
    const stats = await lstat(file).catch(() => null);
    if (stats !== null && (stats.mode & 0o077) !== 0) exposedFiles.push(file);
  }
  return exposedFiles.length === 0
    ? goodFinding('readable only by you')
    : badFinding(`other users can read them: run \`chmod 600 ${exposedFiles.map(shellQuote).join(' ')}\``);
}

/** Lists what a sandbox shows of the user's home, such as `~/.nvm/{alias,versions}`. */
async function listSharedHomePaths(home: Home, env: Environment): Promise<readonly Finding[]> {
  const userHome = env.HOME || homedir();
  const { allowPaths = [] } = await loadNormalizedConfig(env, home, () => {}).catch(() => ({ allowPaths: [] }));
  const tools = await findTools(env, userHome);
  const hidden = await explainSecretScripts(
    tools,
    allowPaths.map((path) => path.replace(/^~(?=\/)/, userHome)),
  );
  const paths = [...tools.roots, ...allowPaths].map((path) => path.replace(`${userHome}/`, '~/')).toSorted();
  const groups = [...Map.groupBy(new Set(paths.filter((path) => path.startsWith('~/'))), (path) => dirname(path))].map(
    ([folder, group]) => (group.length === 1 ? group[0] : `${folder}/{${group.map((path) => basename(path))}}`),
  );
  const listed = groups.length === 0 ? 'nothing else' : groups.join(' ');
  return [
    goodFinding(sanitizeLine(`a sandbox shows the paths in --command and personal MCP servers, and ${listed}`)),
    ...hidden.map((text) => warningFinding(sanitizeLine(text))),
  ];
}

async function checkToolInstaller(home: Home, env: Environment): Promise<Finding> {
  const config = await loadNormalizedConfig(env, home, () => {}).catch(() => null);
  if (config?.installTools === false)
    return goodFinding('only the tools that are installed on this PC, because installTools is off');
  if ((await findMicromamba(env.PATH)) !== null) return goodFinding('micromamba installs any tools that are missing');
  return warningFinding(
    'only the tools that are installed on this PC. If you install micromamba, the peer can add the languages, package managers and database servers that a repository needs',
  );
}

async function checkSleep(home: Home, env: Environment, flags: StartFlags): Promise<readonly Finding[]> {
  const config = await loadNormalizedConfig(env, home, () => {}).catch(() => null);
  if (!flags.keepAwake || config?.keepAwake === false) return [];
  const fix = 'if this PC suspends by itself, turn that off in its power settings';
  const lock = await probeWakeLock(env.PATH);
  if (lock === null) return [warningFinding(`the peer cannot keep this PC awake: ${fix}`)];
  // The service has no login session, and so may get less than this terminal.
  const isSystemdService = isLinux && existsSync(join(home.service, ServiceFiles.script));
  if (lock === 'sleep' && !isSystemdService) return [goodFinding('this PC stays awake while an agent runs')];
  const who = lock === 'idle' ? 'the peer can' : 'while you are not logged in, the service can';
  return [warningFinding(`${who} hold back only systemd's idle timer, and not a desktop's or login screen's: ${fix}`)];
}

/** Reports lost data, and databases that `peer start` found corrupt and renamed to `*.damaged-*`. */
async function checkStore(home: Home): Promise<Finding> {
  const [loss] = readStoreLoss(home);
  if (loss !== undefined) return warningFinding(sanitizeLine(formatProblem(loss)));
  const names = await readdir(home.folder).catch(() => []);
  const damagedStoreNames = names.filter((name) => name.startsWith(`${basename(home.store)}.damaged-`));
  if (damagedStoreNames.length === 0) return goodFinding('not damaged');
  const paths = damagedStoreNames.map((name) => join(home.folder, name)).join(', ');
  return warningFinding(`a damaged store was moved to ${paths}: check the disk, and remove what you do not need`);
}

async function checkDiskSpace(home: Home): Promise<Finding> {
  const folder = await findExistingAncestor(home.folder);
  const [{ files, ffree }, freeBytes] = await Promise.all([statfs(folder), freeBytesOf(folder)]);
  const freeSpaceText = `${(freeBytes / 1024 ** 3).toFixed(1)} GiB free${isWsl() ? ', counting C: too' : ''}`;
  // `files` is the total inode count, and `ffree` the free count. Both are 0 on a file system without an inode limit.
  if (files > 0 && ffree < minFreeInodes)
    return badFinding(`${freeSpaceText}, but only ${ffree} more files fit: remove some (see \`df -i\`)`);
  if (freeBytes < minFreeBytes) return badFinding(`${freeSpaceText}: free some space for clones`);
  return freeBytes < minFreeGibToKeepWarm * 1024 ** 3
    ? warningFinding(
        `${freeSpaceText}: below ${minFreeGibToKeepWarm} GiB, the peer keeps no cache, so every task installs and builds from scratch`,
      )
    : goodFinding(freeSpaceText);
}

async function checkUndeletableFiles(home: Home, client: ControlClient): Promise<readonly Finding[]> {
  // A running peer also knows the files that it could not move.
  const { problems = [] } = (await client.isPeerRunning()) ? await client.peers() : {};
  const reported = problems.find(({ type }) => type === 'undeletable-files');
  if (reported) return [warningFinding(sanitizeLine(reported.text))];
  const paths = listUndeletable(home.undeletable);
  return paths.length === 0 ? [] : [warningFinding(describeUndeletable(paths))];
}

/** Reports clones that were kept because their work is not saved anywhere else. */
async function checkUnsavedWork({ workspaces }: Home): Promise<Finding> {
  const keptClones = await listRetainedWorkspaces(workspaces);
  if (keptClones.length === 0) return goodFinding('none');
  const sizeMib = Math.ceil((await retainedSizeBytes(keptClones)) / 1024 ** 2);
  return warningFinding(
    `${pluralize(keptClones.length, 'clone')} with unpublished work, ${sizeMib} MiB: copy what you need from ${workspaces}/kept-*, and remove the rest`,
  );
}

/**
 * Reports the running peer's GitHub login, or the login in this terminal's environment if no peer responds. Also warns
 * if GitHub rejects the terminal's login, because the next `peer start` here would use it.
 */
async function checkForgeLogin(cwd: string, env: Environment, client: ControlClient): Promise<readonly Finding[]> {
  const loginAdvice = await adviseOnLogin(cwd, env);
  const peerLogin = await fetchPeerLogin(client);
  if (peerLogin === null)
    return [loginFinding(loginAdvice, await readLogin(env), '', ''), ...(await checkForgeClock(env))];
  const advice =
    peerLogin.type === 'refused' && peerLogin.isTransient
      ? '. The peer tries again by itself, and needs a restart only if you change a variable'
      : ', then run `peer stop` and `peer start`';
  const peerFinding = loginFinding(loginAdvice, peerLogin, 'the running peer: ', advice);
  // Skip the second check if the login comes from the `gh` CLI: that login is the same in every shell.
  const shellLogin = forgeAddress(env).isLoginShared ? null : await readLogin(env);
  return shellLogin?.type === 'refused'
    ? [peerFinding, warningFinding(`this terminal: ${shellLogin.reason}`)]
    : [peerFinding];
}

/** Call it after a request. A running peer reports its own measurement. */
async function checkForgeClock(env: Environment): Promise<readonly Finding[]> {
  const server = openForge(env);
  await confirmSkew(server);
  return listClockProblems(server).map((problem) => toProblemFinding(problem.type, formatProblem(problem)));
}

const toProblemFinding = (type: string, text: string): Finding =>
  (harmlessProblems.includes(type) ? warningFinding : badFinding)(sanitizeLine(text));

function loginFinding(loginAdvice: string, login: RouteReply<'forgeLogin'>, prefix: string, suffix: string): Finding {
  switch (login.type) {
    case 'none':
      return warningFinding(`${prefix}no credentials, so this PC cannot open pull requests: ${loginAdvice}${suffix}`);
    case 'valid':
      return goodFinding(`${prefix}logged in as ${login.login}`);
    case 'refused':
      return badFinding(`${prefix}${login.reason}${suffix}`);
  }
}

function checkNetworkInterfaces(): Finding {
  const addresses = Object.entries(networkInterfaces()).flatMap(([name, interfaceAddresses]) =>
    (interfaceAddresses ?? []).flatMap(({ internal, family, address }) =>
      internal || family !== 'IPv4' ? [] : [`${name} ${address}`],
    ),
  );
  return addresses.length === 0
    ? warningFinding('no network: connect this PC to one')
    : goodFinding(`${addresses.join(', ')}; if peers do not find each other, use \`peer start --peer ADDRESS\``);
}

async function checkPeer(client: ControlClient): Promise<Finding | readonly Finding[]> {
  if (!(await client.isPeerRunning())) return warningFinding('not running: start it with `peer start`');
  const { name, peers, refused, problems } = await client.peers();
  const localPeer = peers.find(({ self }) => self);
  const toFinding = localPeer?.unavailable?.why.code === 'off-hours' ? goodFinding : warningFinding;
  const unavailableReason = localPeer?.unavailable ? unavailableText(localPeer, Date.now()) : null;
  const findings = [
    ...(unavailableReason === null ? [] : [toFinding(sanitizeLine(`${name} takes no work: ${unavailableReason}`))]),
    ...refused.map(({ reason }) => badFinding(sanitizeLine(reason))),
    ...problems
      .filter(({ type }) => !problemsWithOwnRow.includes(type))
      .map(({ type, text }) => toProblemFinding(type, text)),
  ];
  if (findings.length > 0) return findings;
  const otherPeerCount = peers.length - 1;
  return goodFinding(`${sanitizeName(name)} is running and sees ${pluralize(otherPeerCount, 'other')}`);
}

async function runCheck(name: string, checkFunction: CheckFunction<[]>): Promise<readonly Check[]> {
  try {
    return [await checkFunction()].flat().map((finding) => ({ name, ...finding }));
  } catch (error) {
    return [{ name, ...badFinding(messageOf(error)) }];
  }
}
