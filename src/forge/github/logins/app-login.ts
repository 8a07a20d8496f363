import { createPrivateKey } from 'node:crypto';
import { isAbsolute } from 'node:path';
import type { createAppAuth } from '@octokit/auth-app';
import type { Octokit } from '@octokit/rest';
import { secrets } from '../../../base/secrets/secrets.ts';
import { readText } from '../../../base/user-input/text-file.ts';
import { ForgeError } from '../../errors.ts';
import type { Fetch } from '../../http.ts';
import type { RepositoryName } from '../../names.ts';
import type { GitHubLogin } from './login.ts';

export interface AppSettings {
  readonly apiUrl: string;
  readonly serverUrl: string;
  readonly fetch: Fetch;
  /** The values of GITHUB_APP_ID and GITHUB_APP_PRIVATE_KEY_FILE; empty if unset. */
  readonly appId: string;
  readonly keyFile: string;
}

/**
 * Backdates the App's JWT, which is valid for 10 minutes by GitHub's clock. The JWT library backdates it by another 30
 * seconds. The validity period is then centered on the current time, which tolerates 5 minutes of clock skew.
 */
const jwtTimeOffsetSeconds = -270;

interface AppClient {
  readonly auth: ReturnType<typeof createAppAuth>;
  readonly octokit: Octokit;
}

/**
 * Authenticates as a GitHub App that the user has created and installed. GitHub issues a one-hour token for each
 * installation.
 */
export class AppLogin implements GitHubLogin {
  readonly type = 'app';
  readonly isAvailable = true;
  readonly renewalHint = 'check GITHUB_APP_ID, and that GITHUB_APP_PRIVATE_KEY_FILE names a key of that App';
  readonly #settings: AppSettings;
  readonly #installationIdByRepository = new Map<string, number>();
  #clientPromise: Promise<AppClient> | null = null;

  constructor(settings: AppSettings) {
    this.#settings = settings;
  }

  async token(repository: RepositoryName | null): Promise<string> {
    const token = await this.#fetchToken(repository);
    secrets.register('the token of the GitHub App', token);
    return token;
  }

  async #fetchToken(repository: RepositoryName | null): Promise<string> {
    const { auth, octokit } = await this.#getClient();
    if (repository === null) return (await auth({ type: 'app' })).token;
    const key = `${repository.owner}/${repository.name}`.toLowerCase();
    const installationId =
      this.#installationIdByRepository.get(key) ?? (await this.#findInstallationId(repository, octokit));
    this.#installationIdByRepository.set(key, installationId);
    try {
      return (await auth({ type: 'installation', installationId })).token;
    } catch (error) {
      // Clear the cached id: the App may have been reinstalled.
      this.#installationIdByRepository.delete(key);
      throw error;
    }
  }

  async #findInstallationId({ owner, name: repo }: RepositoryName, octokit: Octokit): Promise<number> {
    try {
      return (await octokit.rest.apps.getRepoInstallation({ owner, repo })).data.id;
    } catch (error) {
      if (!(error instanceof ForgeError && error.code === 'not-found')) throw error;
      const { data: app } = await octokit.rest.apps.getAuthenticated();
      const page = app === null ? 'the App’s page' : `${app.html_url}/installations/new`;
      const problem = `the GitHub App is not installed on ${owner}/${repo}`;
      throw new ForgeError('forbidden', problem, `add the repository at ${page}`, error.status, { cause: error });
    }
  }

  /** Initializes the App client once. After a failure, the next call retries. */
  #getClient(): Promise<AppClient> {
    this.#clientPromise ??= this.#createClient().catch((error: unknown) => {
      this.#clientPromise = null;
      throw error;
    });
    return this.#clientPromise;
  }

  async #createClient(): Promise<AppClient> {
    const { appId, keyFile, ...httpSettings } = this.#settings;
    const privateKey = await readPrivateKey(appId, keyFile);
    const [{ createAppAuth }, { createOctokit }] = await Promise.all([
      import('@octokit/auth-app'),
      import('../api/http.ts'),
    ]);
    // Token requests authenticate with the App's JWT rather than an installation token.
    const jwtLogin: GitHubLogin = {
      type: 'app',
      isAvailable: true,
      renewalHint: this.renewalHint,
      token: async () => (await auth({ type: 'app' })).token,
    };
    const octokit = createOctokit({ ...httpSettings, login: jwtLogin });
    const auth = createAppAuth({ appId, privateKey, request: octokit.request, timeDifference: jwtTimeOffsetSeconds });
    return { auth, octokit };
  }
}

/** Maximum size of the key file. GitHub's keys are smaller than 2 KiB. */
const maxKeyBytes = 64 * 1024;

/**
 * Reads the private key and converts it to PKCS #8, which every JavaScript runtime supports. GitHub's key files use an
 * older format.
 */
async function readPrivateKey(appId: string, file: string): Promise<string> {
  const configError = (problem: string, fix: string, cause?: unknown): ForgeError =>
    new ForgeError('unauthorized', problem, fix, null, { cause });
  if (appId === '' || file === '') {
    const [presentVariable, missingVariable] = appId === '' ? ['PRIVATE_KEY_FILE', 'ID'] : ['ID', 'PRIVATE_KEY_FILE'];
    throw configError(
      `GITHUB_APP_${presentVariable} is set, but GITHUB_APP_${missingVariable} is not`,
      'set both, or neither',
    );
  }
  if (!isAbsolute(file)) {
    // Do not quote the value: users sometimes put the key itself in this variable.
    throw configError(
      'GITHUB_APP_PRIVATE_KEY_FILE is not an absolute path',
      'give the path of the downloaded .pem file',
    );
  }
  const { text } = await readText(file, { maxBytes: maxKeyBytes }).catch((cause: Error) => {
    const fix = 'check GITHUB_APP_PRIVATE_KEY_FILE, and that you may read the file';
    throw configError(`cannot read the key of the GitHub App in ${file} (${cause.message})`, fix, cause);
  });
  secrets.register('the key of the GitHub App', text);
  try {
    return createPrivateKey(text).export({ type: 'pkcs8', format: 'pem' }).toString();
  } catch (cause) {
    const fix = 'create a private key on the App’s page and give the downloaded .pem file';
    throw configError(`${file} contains no private key`, fix, cause);
  }
}
