import { stat } from 'node:fs/promises';
import { isAbsolute } from 'node:path';
import { CodedError } from '../base/exit.ts';
import { launch } from '../base/processes/launcher.ts';
import { run } from '../base/processes/run.ts';
import { setBounded } from '../protocol/values/set-bounded.ts';
import { ProcessTagVariable } from '../sandbox/processes/processes.ts';
import { classifyRemoteFailure, type GitTrace, openTrace, type RemoteFailure, tracedSshCommand } from './failure.ts';

/** A repository to fetch from and push to. */
export interface GitRemote {
  readonly url: string;
  /** The value of the HTTP Authorization header. Null if no token is used. */
  readonly authorization: string | null;
  /** The default branch, if already known from GitHub's API. Avoids a `git ls-remote` call. */
  readonly defaultBranch?: string;
  /** Set for a public repository. Returns why it must not get the submodule at this URL, or null if it may. */
  readonly findSubmoduleProblem?: (url: string) => Promise<string | null>;
}

export interface GitOptions {
  readonly cwd?: string | undefined;
  /** Set this for every command that works on a repository. Otherwise git searches upwards from `cwd`. */
  readonly gitDir?: string | undefined;
  /**
   * Set this for every command that contacts a remote. The remote's credential is sent only to its own host. git
   * receives the credential in the environment, never on the command line or in a file.
   */
  readonly remote?: GitRemote | undefined;
  /**
   * Whether git loads the user's own config, as needed in the user's repositories. Defaults to true if `remote` is set.
   */
  readonly loadsUserConfig?: boolean | undefined;
  /** Settings that override those of the repository and the user. */
  readonly settings?: readonly (readonly [key: string, value: string])[] | undefined;
  readonly input?: string | undefined;
  readonly inputFile?: string | undefined;
  /** Receives stdout as a stream of chunks. */
  readonly onOutput?: ((bytes: Buffer) => void) | undefined;
  /** Additional variables for git, e.g. GIT_INDEX_FILE. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /**
   * Lets the output be reused. Set this only to ask a mirror about commits that are named by their ids: in an agent's
   * objects, an id may stand for other content.
   */
  readonly isImmutable?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

export type GitErrorCode =
  | RemoteFailure
  | 'timeout'
  | 'aborted'
  /** `git` is not installed on this PC, or too old. */
  | 'no-git';

export class GitError extends CodedError<GitErrorCode> {
  override readonly name = 'GitError';
  readonly stderr: string;
  readonly exitCode: number | null;
  /** Machine-readable output, e.g. of `push --porcelain`. */
  readonly stdout: string;

  constructor(code: GitErrorCode, message: string, stderr: string, exitCode: number | null, stdout = '') {
    super(code, message);
    this.stderr = stderr;
    this.exitCode = exitCode;
    this.stdout = stdout;
  }
}

let processTag: string | null = null;

/**
 * Tags all later git processes with an environment variable. After a restart, the peer finds orphaned processes by this
 * tag.
 */
export function setGitProcessTag(value: string): void {
  processTag = value;
}

const defaultTimeoutMs = 15 * 60_000;

/**
 * The first git version that supports both GIT_CONFIG_COUNT and GIT_CONFIG_GLOBAL. Older versions would silently ignore
 * our settings and credentials, or obey the user's config.
 */
const minGitVersion = [2, 32] as const;
let versionCheck: Promise<string | null> | null = null;

/** Tasks and checkpoints that start from the same commit ask the same questions about it. */
const immutableOutputs = new Map<string, string>();
const maxCachedOutputs = 12;
const maxCachedLength = 256 * 1024;

/** Returns the installed git version if it is too old, otherwise null. */
async function findUnsupportedVersion(): Promise<string | null> {
  const { stdout } = await launch('git', ['--version'], { timeoutMs: defaultTimeoutMs });
  const [version, major, minor] = /(\d+)\.(\d+)(?:\.\d+)*/.exec(stdout) ?? [];
  const isOld =
    Number(major) < minGitVersion[0] || (Number(major) === minGitVersion[0] && Number(minor) < minGitVersion[1]);
  return version !== undefined && isOld ? version : null;
}

/**
 * Runs git without hooks or prompts, and returns stdout without trailing newlines.
 *
 * By default, a local command ignores the user's config. A remote command loads it, for proxies, certificates,
 * `insteadOf` and SSH. `baseSettings` always override the repository's config, which an agent may have written.
 *
 * @throws GitError.
 */
export async function git(args: readonly string[], options: GitOptions = {}): Promise<{ readonly stdout: string }> {
  try {
    return await runGit(args, options);
  } catch (error) {
    // A forge sometimes refuses a valid token once. A refused request has changed nothing, so even a push may be repeated.
    const isRefusal = error instanceof GitError && ['auth', 'forbidden', 'not-found'].includes(error.code);
    if (isRefusal && options.remote?.authorization) return runGit(args, options);
    throw error;
  }
}

async function runGit(args: readonly string[], options: GitOptions): Promise<{ readonly stdout: string }> {
  const { cwd, input, inputFile, onOutput, signal, timeoutMs = defaultTimeoutMs } = options;
  if (signal?.aborted) throw new GitError('aborted', `git ${subcommandOf(args)}: stopped before it began`, '', null);
  const cacheKey = options.isImmutable ? JSON.stringify([options.gitDir, args]) : '';
  const cachedOutput = immutableOutputs.get(cacheKey);
  if (cachedOutput !== undefined) return { stdout: cachedOutput };
  versionCheck ??= findUnsupportedVersion();
  const unsupportedVersion = await versionCheck;
  if (unsupportedVersion !== null) {
    // Clear the cached result: the user may upgrade git while the peer runs.
    versionCheck = null;
    throw new GitError(
      'no-git',
      `git ${unsupportedVersion} is too old: install ${minGitVersion.join('.')} or later`,
      '',
      null,
    );
  }
  const trace = options.remote === undefined ? null : openTrace();
  try {
    const env = { ...buildEnv(options), ...trace?.variables };
    const result = await launch('git', await addSafeDirectoryWrapper(args, options), {
      cwd,
      env,
      input,
      inputFile,
      onOutput,
      signal,
      timeoutMs,
    });
    if (!result.failed) {
      if (options.isImmutable && result.stdout.length <= maxCachedLength)
        setBounded(immutableOutputs, cacheKey, result.stdout, maxCachedOutputs);
      return { stdout: result.stdout };
    }
    const code = signal?.aborted
      ? 'aborted'
      : result.timedOut
        ? 'timeout'
        : result.errno === 'ENOENT'
          ? 'no-git'
          : await classifyFailure(options, trace);
    const stderr = redactUrlCredentials(result.stderr);
    const message = `git ${subcommandOf(args)}: ${extractErrorLine(stderr) ?? redactUrlCredentials(result.reason)}`;
    throw new GitError(code, message, stderr, result.exitCode, redactUrlCredentials(result.stdout));
  } finally {
    trace?.remove();
  }
}

async function classifyFailure({ remote }: GitOptions, trace: GitTrace | null): Promise<RemoteFailure> {
  if (remote === undefined || trace === null) return 'failed';
  const options = { cwd: '/', env: buildEnv({ remote }), timeoutMs: defaultTimeoutMs };
  const { stdout } = await run('git', ['ls-remote', '--get-url', '--', remote.url], options);
  return classifyRemoteFailure(stdout || remote.url, trace.read());
}

/**
 * Adds an `--upload-pack` or `--receive-pack` wrapper if the remote is a local folder that another user owns.
 *
 * Users add the work tree to `safe.directory`, as git advises. But upload-pack and receive-pack look for the `.git`
 * folder in that list. The wrapper skips their ownership check if git already trusts the work tree.
 */
async function addSafeDirectoryWrapper(args: readonly string[], { remote }: GitOptions): Promise<readonly string[]> {
  if (remote === undefined || !isAbsolute(remote.url)) return args;
  const isOwnedByUser = await stat(remote.url).then(
    ({ uid }) => uid === process.geteuid?.(),
    () => true,
  );
  if (isOwnedByUser) return args;
  const command = subcommandOf(args);
  const service = command === 'push' ? 'receive-pack' : 'upload-pack';
  const safeDirectoryProbe = 'git -C "$1" rev-parse 2>/dev/null';
  const wrapper = `f() { ${safeDirectoryProbe} && a='safe.directory=*'; git \${a:+-c "$a"} ${service} "$1"; }; f`;
  return args.toSpliced(args.indexOf(command) + 1, 0, `--${service}=${wrapper}`);
}

/** Base arguments for a fetch that gets only the named refs and does not write FETCH_HEAD. */
export const quietFetchArgs = ['fetch', '--quiet', '--no-tags', '--no-write-fetch-head', '--no-recurse-submodules'];

/** Returns the subcommand: `-c key=value push …` → `push`. */
const subcommandOf = (args: readonly string[]): string =>
  args.find((arg, i) => !arg.startsWith('-') && args[i - 1] !== '-c') ?? '';

/** The only variables that git inherits from the peer: paths, proxies, certificates and the ssh agent. No tokens. */
const inheritedVariables = [
  'PATH',
  'HOME',
  'USER',
  'LOGNAME',
  'TMPDIR',
  'SSH_AUTH_SOCK',
  'SSL_CERT_FILE',
  'SSL_CERT_DIR',
  'GIT_SSL_CAINFO',
  'http_proxy',
  'https_proxy',
  'all_proxy',
  'no_proxy',
  'HTTP_PROXY',
  'HTTPS_PROXY',
  'ALL_PROXY',
  'NO_PROXY',
];

/** Variables that override the location of the user's git config. */
const userConfigVariables = ['XDG_CONFIG_HOME', 'GIT_CONFIG_GLOBAL', 'GIT_CONFIG_SYSTEM', 'GIT_CONFIG_NOSYSTEM'];

/** Variables that locate the desktop keyring, which the user's credential helper may need. */
const keyringVariables = ['DBUS_SESSION_BUS_ADDRESS', 'XDG_RUNTIME_DIR'];

const isolatedConfigEnv = { GIT_CONFIG_NOSYSTEM: '1', GIT_CONFIG_GLOBAL: '/dev/null', GIT_NO_LAZY_FETCH: '1' };

/** Settings for every call. They override the repository's own configuration. */
const baseSettings: readonly (readonly [key: string, value: string])[] = [
  ['core.hooksPath', '/dev/null'],
  ['core.fsmonitor', 'false'],
  ['core.untrackedCache', 'false'],
  ['core.pager', 'cat'],
  ['commit.gpgSign', 'false'],
  // It would add lines to the output of every `--format`.
  ['log.showSignature', 'false'],
  ['gc.auto', '0'],
  ['maintenance.auto', 'false'],
  ['submodule.recurse', 'false'],
  ['advice.detachedHead', 'false'],
  ['http.lowSpeedLimit', '1000'],
  ['http.lowSpeedTime', '60'],
];

/**
 * Extra settings for commands in the user's own repositories. The user's repository may be bare, and git 3 no longer
 * discovers bare repositories by default.
 */
const userRepoSettings: readonly (readonly [string, string])[] = [['safe.bareRepository', 'all']];

/** git reads the user's `ignore` and `attributes` files even without their config. They must not shape an agent's commit. */
const peerRepoSettings: readonly (readonly [string, string])[] = [
  ['core.excludesFile', '/dev/null'],
  ['core.attributesFile', '/dev/null'],
];

function buildEnv(options: GitOptions): Record<string, string> {
  const { gitDir, remote, loadsUserConfig = remote !== undefined, env } = options;
  const settings = [
    ...baseSettings,
    ...(loadsUserConfig && remote === undefined ? userRepoSettings : peerRepoSettings),
    ...(options.settings ?? []),
    ...authSettings(remote),
  ];
  return {
    ...pickEnv(
      loadsUserConfig ? [...inheritedVariables, ...userConfigVariables, ...keyringVariables] : inheritedVariables,
    ),
    // The user's repository may be a partial clone, which fetches missing objects from its origin.
    ...(loadsUserConfig ? { GIT_NO_LAZY_FETCH: '0' } : isolatedConfigEnv),
    ...(processTag === null ? {} : { [ProcessTagVariable]: processTag }),
    // Force English, because git's messages are quoted in our own English messages.
    LC_ALL: 'C',
    GIT_ATTR_NOSYSTEM: '1',
    GIT_TERMINAL_PROMPT: '0',
    // An empty value prevents graphical password prompts.
    GIT_ASKPASS: '',
    ...(remote === undefined ? {} : sshVariables()),
    // Excludes `ext::`, which runs commands. Unlike a setting, this variable also applies to git processes that git
    // starts in another repository.
    GIT_ALLOW_PROTOCOL: 'https:http:ssh:git:file',
    GIT_OPTIONAL_LOCKS: '0',
    // git 3 defaults to reftable, but `clone-refs.ts` reads a clone's refs as files.
    GIT_DEFAULT_REF_FORMAT: 'files',
    ...(gitDir === undefined ? {} : { GIT_DIR: gitDir }),
    GIT_CONFIG_COUNT: String(settings.length),
    ...Object.fromEntries(settings.map(([key], i) => [`GIT_CONFIG_KEY_${i}`, key])),
    ...Object.fromEntries(settings.map(([, value], i) => [`GIT_CONFIG_VALUE_${i}`, value])),
    ...env,
  };
}

const pickEnv = (names: readonly string[]): Record<string, string> =>
  Object.fromEntries(names.flatMap((name) => (process.env[name] === undefined ? [] : [[name, process.env[name]]])));

/**
 * Returns the variables that configure SSH for git. `GIT_SSH_VARIANT` is needed because git cannot detect that our
 * wrapper command accepts OpenSSH options.
 */
const sshVariables = (): Record<string, string> => ({
  GIT_SSH_COMMAND: tracedSshCommand(process.env.GIT_SSH_COMMAND),
  GIT_SSH_VARIANT: 'ssh',
});

/**
 * Returns the git settings that send the Authorization header. The settings limit the header to the remote's origin and
 * disable redirects, so that the token never reaches another host.
 */
function authSettings(remote: GitRemote | undefined): readonly (readonly [string, string])[] {
  if (remote === undefined || remote.authorization === null) return [];
  const { url } = remote;
  const { origin } = new URL(url);
  return [
    // Map the URL to itself: the longest `insteadOf` match wins. This overrides a user's rule that rewrites HTTPS to
    // SSH, which would bypass the token.
    [`url.${url}.insteadOf`, url],
    [`url.${url}.pushInsteadOf`, url],
    // Disable the user's credential helpers and extra headers: servers reject a request with two credentials.
    ['credential.helper', ''],
    [`http.${origin}/.extraHeader`, ''],
    [`http.${origin}/.extraHeader`, `Authorization: ${remote.authorization}`],
    ['http.followRedirects', 'false'],
  ];
}

/**
 * Extracts the reason for a failure from stderr: the first `fatal:` or `error:` line, or else the last line.
 * Before a hint, git explains a failure in several lines without a prefix, as `git add` does for ignored paths.
 */
function extractErrorLine(stderr: string): string | null {
  const lines = stderr.split('\n').map((line) => line.trim());
  const fatalIndex = lines.findIndex((line) => /^(remote: )?(fatal|error):/i.test(line));
  const plainLines = lines.filter((line) => line !== '' && !line.startsWith('hint:'));
  const explanation = /^hint:/m.test(stderr)
    ? plainLines.filter((line) => !line.startsWith('warning:')).join(' ') || plainLines.at(-1)
    : plainLines.at(-1);
  const errorLine = findSshError(lines, fatalIndex) ?? lines[fatalIndex] ?? explanation;
  return errorLine === undefined ? null : errorLine.slice(0, 400);
}

/** Returns SSH's own error line. When SSH fails, git's `fatal:` line gives no reason, but the line above it does. */
function findSshError(lines: readonly string[], fatalIndex: number): string | undefined {
  if (!/^fatal: could not read from remote repository/i.test(lines[fatalIndex] ?? '')) return undefined;
  return lines.slice(0, fatalIndex).findLast((line) => line !== '' && !/^warning:/i.test(line));
}

/**
 * Removes credentials from URLs: `https://user:secret@host/` → `https://host/`. Users may pass such URLs on the command
 * line.
 */
export const redactUrlCredentials = (text: string): string => text.replaceAll(/(:\/\/)[^/@\s]+@/g, '$1');
