import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, copyFileSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { inspect, promisify } from 'node:util';
import { afterAll, beforeAll } from 'vitest';
import { freePort } from '../network/free-port.ts';
import { livenessChecks, patientMs, waitFor } from '../wait.ts';
import { GiteaUser } from './user.ts';

/** TOOLCHAINS names more folders with programs. */
const program = [process.env.PATH, process.env.TOOLCHAINS]
  .flatMap((folders) => folders?.split(delimiter) ?? [])
  .map((folder) => join(folder, 'gitea'))
  .find((path) => existsSync(path));

export const lacksGitea = program === undefined;
/** The title of a suite that needs Gitea, which says why it is skipped. */
export const onGitea = (title: string): string =>
  lacksGitea ? `${title} (skipped: no gitea in PATH or TOOLCHAINS)` : title;

/** Gitea refuses to run as root. */
const nobody = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};
const password = 'a-password-for-tests';

/**
 * Gitea listens on loopback, and calls nothing but webhooks on loopback. Its clock is not in UTC, as on many servers.
 * It keeps its default queue: the quicker `channel` can mark an item as queued after its removal, and then refuses it forever.
 */
const settings = (port: number): string => `
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
ROOT_URL = http://127.0.0.1:${port}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 60000
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2$1000$50
[cron.update_checker]
ENABLED = false
[picture]
DISABLE_GRAVATAR = true
ENABLE_FEDERATED_AVATAR = false
[repository]
DISABLE_MIGRATIONS = true
[mirror]
ENABLED = false
[oauth2]
ENABLED = false
[webhook]
ALLOWED_HOST_LIST = loopback
[indexer]
ISSUE_INDEXER_TYPE = db
[time]
DEFAULT_UI_LOCATION = Asia/Kolkata
[log]
LEVEL = Warn
`;

/**
 * The real Gitea, in a temporary folder. `ann` administers it and owns the organization `acme`. `bob` and `bot` may write
 * to its repositories, and `mallory` may not. `bot` is the mesh's login.
 */
export class Gitea implements AsyncDisposable {
  folder = '';
  url = '';
  ann = new GiteaUser('', 'ann', '');
  bob = this.ann;
  bot = this.ann;
  mallory = this.ann;
  #child: ChildProcess | null = null;
  #log = '';
  readonly #death = (): string | null =>
    (this.#child?.exitCode ?? this.#child?.signalCode ?? null) === null ? null : `Gitea has ended:\n${this.#log}`;

  async start(): Promise<this> {
    if (program === undefined) throw new Error('gitea is not installed');
    this.folder = mkdtempSync(join(tmpdir(), 'gitea-'));
    const port = await freePort();
    this.url = `http://127.0.0.1:${port}`;
    // The installed program may lie in a folder that only root can enter.
    const [gitea, config] = [join(this.folder, 'gitea'), join(this.folder, 'app.ini')];
    copyFileSync(program, gitea);
    writeFileSync(config, settings(port));
    if (nobody.uid !== undefined) for (const path of [this.folder, config]) chownSync(path, nobody.uid, nobody.gid);
    const env = { PATH: process.env.PATH, HOME: this.folder, GITEA_WORK_DIR: this.folder };
    const options = { cwd: this.folder, env, ...nobody };
    const run = (...args: string[]) => promisify(execFile)(gitea, ['--config', config, ...args], options);
    await run('migrate');
    const account = ['--username', 'ann', '--password', password, '--email', 'ann@example.test'];
    await run('admin', 'user', 'create', ...account, '--admin', '--must-change-password=false');
    this.#child = spawn(gitea, ['--config', config, 'web'], { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const output of [this.#child.stdout, this.#child.stderr])
      output?.on('data', (text) => {
        this.#log += text;
      });
    livenessChecks.add(this.#death);
    await this.#untilHealthy();
    this.ann = await this.logIn('ann', ['all']);
    await this.ann.post('/orgs', { username: 'acme' });
    this.bob = await this.addUser('bob');
    this.bot = await this.addUser('mesh-bot');
    this.mallory = await this.addUser('mallory');
    return this;
  }

  /** Gitea stays alive if it cannot listen, so only its log and its last answer tell why it is not healthy. */
  async #untilHealthy(): Promise<void> {
    let answer = '';
    const isHealthy = async (): Promise<boolean> => {
      try {
        const response = await fetch(`${this.url}/api/healthz`);
        answer = await response.text();
        return response.ok;
      } catch (error) {
        answer = inspect(error);
        return false;
      }
    };
    await waitFor(`Gitea to answer at ${this.url}`, isHealthy, () => ({ answer, log: this.#log }));
  }

  async addUser(username: string): Promise<GiteaUser> {
    const email = `${username}@example.test`;
    await this.ann.post('/admin/users', { username, email, password, must_change_password: false });
    return this.logIn(username);
  }

  /** Makes a new token. Its default scopes are those that docs/guides/gitea.md asks for. */
  async logIn(login: string, scopes = ['write:repository', 'write:issue', 'read:user']): Promise<GiteaUser> {
    const response = await fetch(`${this.url}/api/v1/users/${login}/tokens`, {
      method: 'POST',
      headers: { authorization: `Basic ${btoa(`${login}:${password}`)}`, 'content-type': 'application/json' },
      body: JSON.stringify({ name: crypto.randomUUID(), scopes }),
    });
    if (!response.ok) throw new Error(`no token for ${login}: ${await response.text()}`);
    return new GiteaUser(this.url, login, ((await response.json()) as { sha1: string }).sha1);
  }

  /** Resolves a thread as `ann`. The API cannot do that, so this changes the database as the button does. */
  resolveThread(comment: number): void {
    this.#execute(`UPDATE comment SET resolve_doer_id = 1 WHERE id = ${comment}`);
  }

  #execute(statement: string): void {
    const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
    using database = new DatabaseSync(join(this.folder, 'data', 'gitea.db'));
    database.exec(`PRAGMA busy_timeout = ${patientMs}; ${statement}`);
  }

  /** The variables of a PC that works as `user`. */
  envOf(user = this.bot): { readonly GITEA_SERVER_URL: string; readonly GITEA_TOKEN: string } {
    return { GITEA_SERVER_URL: this.url, GITEA_TOKEN: user.token };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    livenessChecks.delete(this.#death);
    if (this.#child !== null && this.#death() === null) {
      this.#child.kill('SIGKILL');
      await once(this.#child, 'exit');
    }
    if (this.folder !== '') rmSync(this.folder, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** One Gitea for all tests of a suite. Call it inside `describe.skipIf(lacksGitea)`. */
export function useGitea(): Gitea {
  const gitea = new Gitea();
  beforeAll(async () => {
    await gitea.start();
  });
  afterAll(() => gitea[Symbol.asyncDispose]());
  return gitea;
}
