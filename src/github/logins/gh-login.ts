import { run } from '../../base/run.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { spawn } from '../../base/supervisor.ts';
import type { GitHubLogin } from './login.ts';

/** How long to remember the token. While the peer runs, a person may log in, log out or switch accounts. */
const rememberMs = 60_000;

/** The login of the `gh` command, if it is installed and logged in. */
export class GhLogin implements GitHubLogin {
  readonly type = 'gh';
  readonly renewal = 'run `gh auth login`';
  readonly #env: Readonly<Record<string, string | undefined>>;
  readonly #serverUrl: string;
  #asked: { readonly at: number; readonly token: Promise<string | null> } | null = null;
  #isThere = false;

  constructor(env: Readonly<Record<string, string | undefined>>, serverUrl: string) {
    this.#env = env;
    this.#serverUrl = serverUrl;
  }

  /** Asks again in the background if the last answer is old. */
  get isThere(): boolean {
    spawn('asking gh for its login', () => this.token());
    return this.#isThere;
  }

  token(): Promise<string | null> {
    const now = performance.now();
    if (this.#asked === null || now - this.#asked.at > rememberMs) this.#asked = { at: now, token: this.#ask() };
    return this.#asked.token;
  }

  async #ask(): Promise<string | null> {
    const token = await this.#tokenOfGh();
    this.#isThere = token !== null;
    if (token !== null) secrets.learn('the token of `gh`', token);
    return token;
  }

  async #tokenOfGh(): Promise<string | null> {
    if (!URL.canParse(this.#serverUrl) || !this.#env.PATH) return null;
    const args = ['auth', 'token', '--hostname', new URL(this.#serverUrl).host];
    const { failed, stdout } = await run('gh', args, { env: this.#env });
    return failed ? null : stdout.trim() || null;
  }
}
