import { createPrivateKey } from 'node:crypto';
import { isAbsolute } from 'node:path';
import { secrets } from '../../../base/secrets/secrets.ts';
import { readText } from '../../../base/user-input/text-file.ts';
import { ForgeError } from '../../errors.ts';
import { type RepositoryName, slugOf } from '../../names.ts';
import type { GitHubSettings } from '../api/api.ts';
import type { GitHubLogin } from '../api/login.ts';

interface AppSettings extends Omit<GitHubSettings, 'login'> {
  /** The values of GITHUB_APP_ID and GITHUB_APP_PRIVATE_KEY_FILE; empty if unset. */
  readonly appId: string;
  readonly keyFile: string;
}

/**
 * Backdates the App's JWT, which is valid for 10 minutes by GitHub's clock. The JWT library backdates it by another 30
 * seconds. The validity period is then centered on the current time, which tolerates 5 minutes of clock skew.
 */
const jwtTimeOffsetSeconds = -270;
/** An installation's token lives for an hour. The rest of it is for a long push. */
const tokenTtlMs = 50 * 60_000;

/**
 * Authenticates as a GitHub App that the user has created and installed. GitHub issues a one-hour token for each
 * installation.
 */
export class AppLogin implements GitHubLogin {
  readonly type = 'app';
  readonly isAvailable = true;
  readonly renewalHint =
    'check GITHUB_APP_ID, and that GITHUB_APP_PRIVATE_KEY_FILE points to a private key of that App';
  readonly #settings: AppSettings;
  readonly #tokens = new Map<string, { readonly at: number; readonly token: Promise<string> }>();
  #key: string | null = null;

  constructor(settings: AppSettings) {
    this.#settings = settings;
  }

  async token(repository: RepositoryName | null): Promise<string> {
    const token = await (repository === null ? this.#signJwt() : this.#installationToken(slugOf(repository)));
    secrets.register('the token of the GitHub App', token);
    return token;
  }

  async #signJwt(): Promise<string> {
    const { appId, keyFile } = this.#settings;
    this.#key ??= await readPrivateKey(appId, keyFile);
    const { createAppAuth } = await import('@octokit/auth-app');
    const auth = createAppAuth({ appId, privateKey: this.#key, timeDifference: jwtTimeOffsetSeconds });
    return (await auth({ type: 'app' })).token;
  }

  #installationToken(slug: string): Promise<string> {
    const key = slug.toLowerCase();
    const known = this.#tokens.get(key);
    if (known !== undefined && Date.now() - known.at < tokenTtlMs) return known.token;
    // Every command loads this module, and the client is slow to load.
    const token = import('./installation.ts')
      .then(({ createInstallationToken }) => createInstallationToken({ ...this.#settings, login: this }, slug))
      .catch((error: unknown) => {
        this.#tokens.delete(key);
        throw error;
      });
    this.#tokens.set(key, { at: Date.now(), token });
    return token;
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
      'set both variables, or neither',
    );
  }
  if (!isAbsolute(file)) {
    // Do not quote the value: users sometimes put the key itself in this variable.
    throw configError(
      'GITHUB_APP_PRIVATE_KEY_FILE is not an absolute path',
      'set it to the full path of the downloaded .pem file',
    );
  }
  const text = await readText(file, { maxBytes: maxKeyBytes }).catch((cause: Error) => {
    const fix = 'check GITHUB_APP_PRIVATE_KEY_FILE, and that you have permission to read the file';
    throw configError(`cannot read the key of the GitHub App in ${file} (${cause.message})`, fix, cause);
  });
  secrets.register('the key of the GitHub App', text);
  try {
    return createPrivateKey(text).export({ type: 'pkcs8', format: 'pem' }).toString();
  } catch (cause) {
    const fix =
      'create a private key on the App’s settings page, and set GITHUB_APP_PRIVATE_KEY_FILE to the downloaded .pem file';
    throw configError(`${file} contains no private key`, fix, cause);
  }
}
