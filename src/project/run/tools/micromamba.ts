import { lookup } from 'node:dns/promises';
import { mkdir, readdir } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { getProxyForUrl } from 'proxy-from-env';
import { z } from 'zod';
import { LineSplitter, TailBuffer } from '../../../base/lines.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { type RunOptions, type RunResult, run } from '../../../base/processes/run.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import { buildAgentEnvironment } from '../../../sandbox/processes/environment.ts';
import { findExecutable } from '../../../sandbox/processes/search-path.ts';

/** A package could not be installed. That is this PC's problem, and says nothing about the repository. */
export class InstallError extends Error {
  override readonly name = 'InstallError';
  readonly code = 'install-failed';
  /** The end of the installer's log. */
  readonly tail: string;

  constructor(message: string, tail = '') {
    super(message);
    this.tail = tail;
  }
}

export interface InstallOptions {
  readonly signal: AbortSignal;
  onProgress(line: string): void;
}

/** A package, and the versions among which the solver takes the newest that works. */
export interface Choice {
  readonly name: string;
  readonly versions: readonly string[];
}

export const installTimeoutMs = 30 * 60_000;

export const findMicromamba = (searchPath = process.env.PATH ?? ''): Promise<string | null> =>
  findExecutable(searchPath.split(delimiter), 'micromamba');

const channelHost = 'conda.anaconda.org';
const channelArgs = ['--override-channels', '--channel', 'conda-forge', '--repodata-ttl', '3600'];
const reroutingSettings = /^(?:proxy_servers|channel_alias|(?:mirrored_|custom_|custom_multi)channels):/m;

const searchSchema = z.object({ result: z.object({ pkgs: z.array(z.object({ version: z.string() })) }) });
const logSchema = z.object({ log_history: z.array(z.object({ message: z.string() })) });
const unsolvableSchema = z.object({ solver_problems: z.array(z.string()).min(1) });

/**
 * Runs micromamba for one install. Its caches lie in `scratchDir`, and are not shared, so a killed install leaves no
 * half package or lock for the next. The user's own settings apply, such as a proxy or a mirror.
 */
export class Micromamba {
  readonly #program: string;
  readonly #scratchDir: string;
  readonly #options: InstallOptions;

  constructor(program: string, scratchDir: string, options: InstallOptions) {
    this.#program = program;
    this.#scratchDir = scratchDir;
    this.#options = options;
  }

  /** Fails at once on a PC that is offline. micromamba would retry for 24 s, whatever its settings say. */
  async requireNetwork(): Promise<void> {
    const { stdout: settings } = await this.#run(['config', 'list']);
    if (reroutingSettings.test(settings) || getProxyForUrl(`https://${channelHost}`) !== '') return;
    await lookup(channelHost).catch(({ message }: Error) => {
      throw new InstallError('cannot reach conda-forge: check the network', message);
    });
  }

  /** Leaves out prereleases. */
  async listVersions(name: string): Promise<readonly string[]> {
    const result = await this.#run(['search', '--json', name, ...channelArgs]);
    const found = parseJsonAs(searchSchema, result.stdout)?.result.pkgs ?? [];
    const versions = found.map(({ version }) => version).filter((version) => /^[\d.]+$/.test(version));
    if (versions.length > 0) return [...new Set(versions)];
    const log = parseJsonAs(logSchema, result.stdout)?.log_history.map(({ message }) => message) ?? [];
    const message = result.failed
      ? `micromamba cannot search conda-forge for ${name}`
      : `conda-forge has no ${name} for this PC`;
    throw new InstallError(message, tailOf([...new Set(log), result.stderr]));
  }

  /** Whether the solver finds that these packages exclude each other, or this PC. */
  async isUnsolvable(prefix: string, choices: readonly Choice[]): Promise<boolean> {
    const { stdout } = await this.#run([...createArgs(prefix, choices), '--dry-run', '--json']);
    return parseJsonAs(unsolvableSchema, stdout) !== null;
  }

  /** Returns the version of each installed package. */
  async create(prefix: string, choices: readonly Choice[]): Promise<Readonly<Record<string, string>>> {
    const log: string[] = [];
    const lines = new LineSplitter((line) => {
      log.push(line);
      if (/^\s*Total download/.test(line)) this.#options.onProgress(line.trim());
    });
    const result = await this.#run(createArgs(prefix, choices), (bytes) => lines.write(bytes));
    if (result.failed) {
      const names = choices.map(({ name }) => name).join(' and ');
      const reason = result.timedOut ? `stopped after ${installTimeoutMs / 60_000} minutes` : result.reason;
      throw new InstallError(`micromamba could not install ${names} (${reason})`, tailOf([...log, result.stderr]));
    }
    // Each package leaves `name-version-build.json` there.
    const matches = (await readdir(join(prefix, 'conda-meta'))).map((file) => /^(.+)-([^-]+)-[^-]+\.json$/.exec(file));
    return Object.fromEntries(matches.filter((match) => match !== null).map(([, name, version]) => [name, version]));
  }

  async #run(args: readonly string[], onOutput?: RunOptions['onOutput']): Promise<RunResult> {
    const { signal } = this.#options;
    const cwd = this.#scratchDir;
    await mkdir(cwd, { recursive: true });
    // Packages may run scripts, which need none of the peer's keys.
    const env = {
      ...buildAgentEnvironment(cwd),
      CONDARC: process.env.CONDARC,
      MAMBARC: process.env.MAMBARC,
      MAMBA_ROOT_PREFIX: cwd,
      CONDA_PKGS_DIRS: join(cwd, 'pkgs'),
    };
    const result = await run(this.#program, args, { cwd, env, signal, onOutput, timeoutMs: installTimeoutMs });
    signal.throwIfAborted();
    return result;
  }
}

const createArgs = (prefix: string, choices: readonly Choice[]): readonly string[] => [
  'create',
  ...choices.map(({ name, versions }) => `${name}[version="${versions.map((one) => `==${one}`).join('|')}"]`),
  ...channelArgs,
  // A symlink would lead into the cache, which is removed.
  ...['--prefix', prefix, '--yes', '--no-pin', '--no-allow-softlinks', '--no-always-softlink'],
];

function tailOf(texts: readonly string[]): string {
  const tail = new TailBuffer(15, 300);
  for (const line of secrets.redact(texts.join('\n')).split('\n')) tail.push(line);
  return tail.lines.join('\n');
}
