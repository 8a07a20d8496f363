import { createPrivateKey, type KeyObject, sign } from 'node:crypto';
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

/** A JWT may be valid for 10 minutes by GitHub's clock. Half of them lie in the past, to tolerate a wrong clock. */
const jwtMarginS = 300;
/** An installation's token lives for an hour. The rest of it is for a long push. */
const tokenTtlMs = 50 * 60_000;

/**
 * Authenticates as a GitHub App that the user has created and installed. GitHub issues a one-hour token for each
 * installation.
 */
export class AppLogin implements GitHubLogin {
  readonly type = 'app';
  readonly isAvailable = true;
  readonly renewalHint = 'check GITHUB_APP_ID, and that GITHUB_APP_PRIVATE_KEY_FILE names a key of that App';
  readonly #settings: AppSettings;
  readonly #tokens = new Map<string, { readonly at: number; readonly token: Promise<string> }>();
  #key: KeyObject | null = null;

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
    const nowS = Math.floor(Date.now() / 1_000);
    const claims = { iss: appId, iat: nowS - jwtMarginS, exp: nowS + jwtMarginS };
    const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url');
    const text = `${encode({ alg: 'RS256', typ: 'JWT' })}.${encode(claims)}`;
    return `${text}.${sign('sha256', Buffer.from(text), this.#key).toString('base64url')}`;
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

async function readPrivateKey(appId: string, file: string): Promise<KeyObject> {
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
    return createPrivateKey(text);
  } catch (cause) {
    const fix = 'create a private key on the App’s page and give the downloaded .pem file';
    throw configError(`${file} contains no private key`, fix, cause);
  }
}
