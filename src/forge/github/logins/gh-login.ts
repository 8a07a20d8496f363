import type { Environment } from '../../../base/process-context.ts';
import { run } from '../../../base/processes/run.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import { spawnJob } from '../../../base/supervisor.ts';
import type { GitHubLogin } from '../api/login.ts';

/** How long the token is cached. The user may log in, log out or switch accounts while the peer runs. */
const tokenTtlMs = 60_000;

/** Uses the token of the `gh` CLI, if `gh` is installed and logged in. */
export class GhLogin implements GitHubLogin {
  readonly type = 'gh';
  readonly renewalHint = 'run `gh auth login`';
  readonly #env: Environment;
  readonly #serverUrl: string;
  #cachedToken: { readonly at: number; readonly token: Promise<string | null> } | null = null;
  #isAvailable = false;

  constructor(env: Environment, serverUrl: string) {
    this.#env = env;
    this.#serverUrl = serverUrl;
  }

  /**
   * Whether `gh` had a token at the last check. Reading this property also starts a new check in the background if that
   * result is stale.
   */
  get isAvailable(): boolean {
    spawnJob('asking gh for its login', () => this.token());
    return this.#isAvailable;
  }

  token(): Promise<string | null> {
    const now = performance.now();
    if (this.#cachedToken === null || now - this.#cachedToken.at > tokenTtlMs)
      this.#cachedToken = { at: now, token: this.#refresh() };
    return this.#cachedToken.token;
  }

  forgetToken(): void {
    this.#cachedToken = null;
  }

  async #refresh(): Promise<string | null> {
    const token = await this.#readGhToken();
    this.#isAvailable = token !== null;
    if (token !== null) secrets.register('the token of `gh`', token);
    return token;
  }

  async #readGhToken(): Promise<string | null> {
    if (!URL.canParse(this.#serverUrl) || !this.#env.PATH) return null;
    const { host } = new URL(this.#serverUrl);
    // gh 2.4 of Ubuntu 22.04 has no `gh auth token`. It keeps the token in its configuration.
    return (
      (await this.#ask(['auth', 'token', '--hostname', host])) ??
      this.#ask(['config', 'get', '--host', host, 'oauth_token'])
    );
  }

  async #ask(args: readonly string[]): Promise<string | null> {
    const { failed, stdout } = await run('gh', args, { env: this.#env });
    const answer = stdout.trim();
    // gh may answer an unknown subcommand with its help text.
    return failed || !/^\S+$/.test(answer) ? null : answer;
  }
}
