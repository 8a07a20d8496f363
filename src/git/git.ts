import { stat } from 'node:fs/promises';
import { isAbsolute } from 'node:path';
import { run } from '../base/run.ts';
import { MarkVariable } from '../sandbox/processes/processes.ts';
import { openTrace, type RemoteFailure, type Trace, tracedSsh, whyRemoteFailed } from './remote-failure.ts';

/** Where to clone from and push to. `authorization` is the value of an http Authorization header. */
export interface GitRemote {
  readonly url: string;
  readonly authorization: string | null;
  /** If the forge has told it, git need not ask for it. */
  readonly defaultBranch?: string;
}

export interface GitOptions {
  readonly cwd?: string | undefined;
  /** Set it for every command that works on a repository. Otherwise git searches for one around `cwd`. */
  readonly gitDir?: string | undefined;
  /**
   * Set for every command that contacts a remote. Its credential is sent only to the remote's own host. It is passed in
   * the environment, never on the command line or in a file.
   */
  readonly remote?: GitRemote | undefined;
  /** Uses the person's own git configuration, to read one of their folders. Implied by `remote`. */
  readonly asPerson?: boolean | undefined;
  readonly input?: string | undefined;
  readonly inputFile?: string | undefined;
  /** As in `RunOptions`. */
  readonly onOutput?: ((bytes: Buffer) => void) | undefined;
  /** Additional variables for git, e.g. GIT_INDEX_FILE. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

export type GitErrorCode =
  | RemoteFailure
  | 'timeout'
  | 'aborted'
  /** `git` is not installed on this PC, or too old. */
  | 'no-git';

export class GitError extends Error {
  override readonly name = 'GitError';
  readonly code: GitErrorCode;
  readonly stderr: string;
  readonly exitCode: number | null;
  /** Machine-readable output, e.g. of `push --porcelain`. */
  readonly stdout: string;

  constructor(code: GitErrorCode, message: string, stderr: string, exitCode: number | null, stdout = '') {
    super(message);
    this.code = code;
    this.stderr = stderr;
    this.exitCode = exitCode;
    this.stdout = stdout;
  }
}

let mark: string | null = null;

/** Marks every git process from now on, so that the next peer process can find those that outlived this one. */
export function markGit(value: string): void {
  mark = value;
}

const DefaultTimeoutMs = 15 * 60_000;

/** The first version that reads GIT_CONFIG_COUNT. An older one would ignore our settings and the login without a word. */
const oldest = [2, 31] as const;
let oldGit: Promise<string | null> | null = null;

/** The installed version if it is too old. */
async function findOldGit(): Promise<string | null> {
  const { stdout } = await run('git', ['--version'], { timeoutMs: DefaultTimeoutMs });
  const [version, major, minor] = /(\d+)\.(\d+)(?:\.\d+)*/.exec(stdout) ?? [];
  const isOld = Number(major) < oldest[0] || (Number(major) === oldest[0] && Number(minor) < oldest[1]);
  return version !== undefined && isOld ? version : null;
}

/**
 * Runs git without hooks and prompts. A local command sees only our configuration, because an agent may have written
 * the repository's. A command that contacts a remote also uses the person's configuration, which says how to reach it:
 * proxies, certificates, `insteadOf`, ssh. Throws GitError. Trailing line ends of stdout are cut off.
 */
export async function git(args: readonly string[], options: GitOptions = {}): Promise<{ readonly stdout: string }> {
  const { cwd, input, inputFile, onOutput, signal, timeoutMs = DefaultTimeoutMs } = options;
  if (signal?.aborted) throw new GitError('aborted', `git ${commandIn(args)}: stopped before it began`, '', null);
  oldGit ??= findOldGit();
  const old = await oldGit;
  if (old !== null) {
    // Somebody may install another one while the peer runs.
    oldGit = null;
    throw new GitError('no-git', `git ${old} is too old: install ${oldest.join('.')} or later`, '', null);
  }
  const trace = options.remote === undefined ? null : openTrace();
  try {
    const env = { ...environment(options), ...trace?.variables };
    const ran = await run('git', await withServer(args, options), {
      cwd,
      env,
      input,
      inputFile,
      onOutput,
      signal,
      timeoutMs,
    });
    if (!ran.failed) return { stdout: ran.stdout };
    const code = signal?.aborted
      ? 'aborted'
      : ran.isLate
        ? 'timeout'
        : ran.errno === 'ENOENT'
          ? 'no-git'
          : await whyFailed(options, trace);
    const stderr = redact(ran.stderr);
    const message = `git ${commandIn(args)}: ${explain(stderr) ?? redact(ran.reason)}`;
    throw new GitError(code, message, stderr, ran.exitCode, redact(ran.stdout));
  } finally {
    trace?.remove();
  }
}

async function whyFailed({ remote }: GitOptions, trace: Trace | null): Promise<RemoteFailure> {
  if (remote === undefined || trace === null) return 'failed';
  const options = { cwd: '/', env: environment({ remote }), timeoutMs: DefaultTimeoutMs };
  const { stdout } = await run('git', ['ls-remote', '--get-url', '--', remote.url], options);
  return whyRemoteFailed(stdout || remote.url, trace.read());
}

/**
 * Lets git serve a folder of another user if the person's `safe.directory` allows git to work there. For serving, git
 * looks for the `.git` folder in that list, but people list the folder that contains it, as git tells them to.
 */
async function withServer(args: readonly string[], { remote }: GitOptions): Promise<readonly string[]> {
  if (remote === undefined || !isAbsolute(remote.url)) return args;
  const isOwn = await stat(remote.url).then(
    ({ uid }) => uid === process.geteuid?.(),
    () => true,
  );
  if (isOwn) return args;
  const command = commandIn(args);
  const service = command === 'push' ? 'receive-pack' : 'upload-pack';
  const isAllowed = 'git -C "$1" rev-parse 2>/dev/null';
  const serve = `f() { ${isAllowed} && a='safe.directory=*'; git \${a:+-c "$a"} ${service} "$1"; }; f`;
  return args.toSpliced(args.indexOf(command) + 1, 0, `--${service}=${serve}`);
}

/** The beginning of a fetch that brings only what it names, and leaves no trace of itself. */
export const quietFetch = ['fetch', '--quiet', '--no-tags', '--no-write-fetch-head', '--no-recurse-submodules'];

/** `-c key=value push …` → `push` */
const commandIn = (args: readonly string[]): string =>
  args.find((arg, i) => !arg.startsWith('-') && args[i - 1] !== '-c') ?? '';

/** The only variables that git inherits from the peer: paths, proxies, certificates and the ssh agent. No tokens. */
const Inherited = [
  ...['PATH', 'HOME', 'USER', 'LOGNAME', 'TMPDIR', 'SSH_AUTH_SOCK', 'SSL_CERT_FILE', 'SSL_CERT_DIR', 'GIT_SSL_CAINFO'],
  ...['http_proxy', 'https_proxy', 'all_proxy', 'no_proxy', 'HTTP_PROXY', 'HTTPS_PROXY', 'ALL_PROXY', 'NO_PROXY'],
];

/** Variables that say where the person's git configuration is, if it is not in the usual place. */
const ConfigPlaces = ['XDG_CONFIG_HOME', 'GIT_CONFIG_GLOBAL', 'GIT_CONFIG_SYSTEM', 'GIT_CONFIG_NOSYSTEM'];

/** Where the keyring of the person's desktop is. Their configuration may name a helper that takes logins from there. */
const KeyringPlaces = ['DBUS_SESSION_BUS_ADDRESS', 'XDG_RUNTIME_DIR'];

const noConfig = { GIT_CONFIG_NOSYSTEM: '1', GIT_CONFIG_GLOBAL: '/dev/null', GIT_NO_LAZY_FETCH: '1' };

/** Settings for every call. They override the repository's own configuration. */
const Settings: readonly (readonly [key: string, value: string])[] = [
  ['core.hooksPath', '/dev/null'],
  ['core.fsmonitor', 'false'],
  ['core.untrackedCache', 'false'],
  ['core.pager', 'cat'],
  ['commit.gpgSign', 'false'],
  ['gc.auto', '0'],
  ['maintenance.auto', 'false'],
  ['submodule.recurse', 'false'],
  ['advice.detachedHead', 'false'],
  ['http.lowSpeedLimit', '1000'],
  ['http.lowSpeedTime', '60'],
];

/** For a repository that a person has named. From version 3, git looks for no bare one unless it is told to. */
const ofPerson: readonly (readonly [string, string])[] = [['safe.bareRepository', 'all']];

function environment({ gitDir, remote, asPerson = remote !== undefined, env }: GitOptions): Record<string, string> {
  const settings = [...Settings, ...(asPerson && remote === undefined ? ofPerson : []), ...authorization(remote)];
  return {
    ...inherited(asPerson ? [...Inherited, ...ConfigPlaces, ...KeyringPlaces] : Inherited),
    // The person's folder may be a partial clone, which fetches missing objects from its origin.
    ...(asPerson ? { GIT_NO_LAZY_FETCH: '0' } : noConfig),
    ...(mark === null ? {} : { [MarkVariable]: mark }),
    // These messages are shown to people, in English.
    LC_ALL: 'C',
    GIT_ATTR_NOSYSTEM: '1',
    GIT_TERMINAL_PROMPT: '0',
    // Empty, so that no configured program opens a window to ask for a password.
    GIT_ASKPASS: '',
    ...(remote === undefined ? {} : sshVariables()),
    // Excludes `ext::`, which runs commands. Unlike a setting, this variable also applies to git processes that git
    // starts in another repository.
    GIT_ALLOW_PROTOCOL: 'https:http:ssh:git:file',
    GIT_OPTIONAL_LOCKS: '0',
    // From version 3, git keeps branches in tables of its own. We read those of a clone as files: see `clone-refs.ts`.
    GIT_DEFAULT_REF_FORMAT: 'files',
    ...(gitDir === undefined ? {} : { GIT_DIR: gitDir }),
    GIT_CONFIG_COUNT: String(settings.length),
    ...Object.fromEntries(settings.map(([key], i) => [`GIT_CONFIG_KEY_${i}`, key])),
    ...Object.fromEntries(settings.map(([, value], i) => [`GIT_CONFIG_VALUE_${i}`, value])),
    ...env,
  };
}

const inherited = (names: readonly string[]): Record<string, string> =>
  Object.fromEntries(names.flatMap((name) => (process.env[name] === undefined ? [] : [[name, process.env[name]]])));

/** The command is a shell function, so git cannot tell that it accepts the options of OpenSSH. */
const sshVariables = (): Record<string, string> => ({
  GIT_SSH_COMMAND: tracedSsh(process.env.GIT_SSH_COMMAND),
  GIT_SSH_VARIANT: 'ssh',
});

/** Limits the header to the remote's origin and turns redirects off, so that the token never reaches another host. */
function authorization(remote: GitRemote | undefined): readonly (readonly [string, string])[] {
  if (remote === undefined || remote.authorization === null) return [];
  const { url } = remote;
  const { origin } = new URL(url);
  return [
    // The longest `insteadOf` rule wins. A rule of the person's could turn https into ssh, which does not use the
    // token.
    [`url.${url}.insteadOf`, url],
    [`url.${url}.pushInsteadOf`, url],
    // Turns off the person's own login and headers, because a server rejects a request with two logins.
    ['credential.helper', ''],
    [`http.${origin}/.extraHeader`, ''],
    [`http.${origin}/.extraHeader`, `Authorization: ${remote.authorization}`],
    ['http.followRedirects', 'false'],
  ];
}

/** The line that gives the reason: the first `fatal:` or `error:`, else the last line. */
function explain(stderr: string): string | null {
  const lines = stderr.split('\n').map((line) => line.trim());
  const first = lines.findIndex((line) => /^(remote: )?(fatal|error):/i.test(line));
  const telling = sshReason(lines, first) ?? lines[first] ?? lines.findLast((line) => line !== '');
  return telling === undefined ? null : telling.slice(0, 400);
}

/** If ssh fails, git's own message does not say why. The reason is in ssh's output above it. */
function sshReason(lines: readonly string[], fatal: number): string | undefined {
  if (!/^fatal: could not read from remote repository/i.test(lines[fatal] ?? '')) return undefined;
  return lines.slice(0, fatal).findLast((line) => line !== '' && !/^warning:/i.test(line));
}

/** `https://user:secret@host/` → `https://host/`. A person may have put such a URL on the command line. */
export const redact = (text: string): string => text.replaceAll(/(:\/\/)[^/@\s]+@/g, '$1');
