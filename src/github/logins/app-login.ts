import { createPrivateKey } from 'node:crypto';
import { isAbsolute } from 'node:path';
import type { createAppAuth } from '@octokit/auth-app';
import type { Octokit } from '@octokit/rest';
import { secrets } from '../../base/secrets/secrets.ts';
import { readText } from '../../base/typed/text-file.ts';
import { ForgeError } from '../api/errors.ts';
import type { Fetch } from '../api/proxy.ts';
import type { GitHubLogin, RepositoryName } from './login.ts';

export interface AppSettings {
  readonly apiUrl: string;
  readonly serverUrl: string;
  readonly fetch: Fetch;
  /** The values of GITHUB_APP_ID and GITHUB_APP_PRIVATE_KEY_FILE; empty if unset. */
  readonly appId: string;
  readonly keyFile: string;
}

/**
 * In seconds. GitHub takes a signature only while it is valid by GitHub's clock, and for at most 10 minutes. Now is in the
 * middle of them, so the clock of this PC may be wrong by 5 minutes.
 */
const signedEarlierS = -270;

interface App {
  readonly auth: ReturnType<typeof createAppAuth>;
  readonly octokit: Octokit;
}

/**
 * A GitHub App that the person has created and installed. GitHub gives it a token for each account that it is installed
 * on, which is valid for an hour.
 */
export class AppLogin implements GitHubLogin {
  readonly type = 'app';
  readonly isThere = true;
  readonly renewal = 'check GITHUB_APP_ID, and that GITHUB_APP_PRIVATE_KEY_FILE names a key of that App';
  readonly #settings: AppSettings;
  readonly #installations = new Map<string, number>();
  #app: Promise<App> | null = null;

  constructor(settings: AppSettings) {
    this.#settings = settings;
  }

  async token(repository: RepositoryName | null): Promise<string> {
    const token = await this.#token(repository);
    secrets.learn('the token of the GitHub App', token);
    return token;
  }

  async #token(repository: RepositoryName | null): Promise<string> {
    const { auth, octokit } = await this.#opened();
    if (repository === null) return (await auth({ type: 'app' })).token;
    const key = `${repository.owner}/${repository.name}`.toLowerCase();
    const installationId = this.#installations.get(key) ?? (await this.#find(repository, octokit));
    this.#installations.set(key, installationId);
    try {
      return (await auth({ type: 'installation', installationId })).token;
    } catch (error) {
      // The App may have been removed and installed again.
      this.#installations.delete(key);
      throw error;
    }
  }

  async #find({ owner, name: repo }: RepositoryName, octokit: Octokit): Promise<number> {
    try {
      return (await octokit.rest.apps.getRepoInstallation({ owner, repo })).data.id;
    } catch (error) {
      if (!(error instanceof ForgeError && error.code === 'not-found')) throw error;
      const { data: app } = await octokit.rest.apps.getAuthenticated();
      const page = app === null ? 'the App’s page' : `${app.html_url}/installations/new`;
      const what = `the GitHub App is not installed on ${owner}/${repo}`;
      throw new ForgeError('forbidden', what, `add the repository at ${page}`, error.status, { cause: error });
    }
  }

  /** Reads the key once. After a failure, the next call tries again. */
  #opened(): Promise<App> {
    this.#app ??= this.#open().catch((error: unknown) => {
      this.#app = null;
      throw error;
    });
    return this.#app;
  }

  async #open(): Promise<App> {
    const { appId, keyFile, ...urls } = this.#settings;
    const privateKey = await readKey(appId, keyFile);
    const [{ createAppAuth }, { createOctokit }] = await Promise.all([
      import('@octokit/auth-app'),
      import('../api/github-http.ts'),
    ]);
    // Requests for tokens carry a signature of the App instead of a token.
    const asApp: GitHubLogin = {
      type: 'app',
      isThere: true,
      renewal: this.renewal,
      token: async () => (await auth({ type: 'app' })).token,
    };
    const octokit = createOctokit({ ...urls, login: asApp });
    const auth = createAppAuth({ appId, privateKey, request: octokit.request, timeDifference: signedEarlierS });
    return { auth, octokit };
  }
}

/** In bytes. GitHub's keys have less than 2 KiB. */
const largestKey = 64 * 1024;

/** Returns the key as PKCS #8, which every JavaScript runtime can read. GitHub's key files have an older format. */
async function readKey(appId: string, file: string): Promise<string> {
  const wrong = (what: string, fix: string, cause?: unknown): ForgeError =>
    new ForgeError('unauthorized', what, fix, null, { cause });
  if (appId === '' || file === '') {
    const [set, unset] = appId === '' ? ['PRIVATE_KEY_FILE', 'ID'] : ['ID', 'PRIVATE_KEY_FILE'];
    throw wrong(`GITHUB_APP_${set} is set, but GITHUB_APP_${unset} is not`, 'set both, or neither');
  }
  if (!isAbsolute(file)) {
    // Does not quote the value: people put the key itself there.
    throw wrong('GITHUB_APP_PRIVATE_KEY_FILE is not an absolute path', 'give the path of the downloaded .pem file');
  }
  const { text } = await readText(file, { limit: largestKey }).catch((cause: Error) => {
    const fix = 'check GITHUB_APP_PRIVATE_KEY_FILE, and that you may read the file';
    throw wrong(`cannot read the key of the GitHub App in ${file} (${cause.message})`, fix, cause);
  });
  secrets.learn('the key of the GitHub App', text);
  try {
    return createPrivateKey(text).export({ type: 'pkcs8', format: 'pem' }).toString();
  } catch (cause) {
    const fix = 'create a private key on the App’s page and give the downloaded .pem file';
    throw wrong(`${file} contains no private key`, fix, cause);
  }
}
