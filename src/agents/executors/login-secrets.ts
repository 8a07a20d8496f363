import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { lstatOrNull, realpathOrNull } from '../../base/files/inspect.ts';
import { registerSettings } from '../../base/secrets/private-text.ts';
import { decodeAnyText } from '../../base/user-input/text-file.ts';
import type { LoginNeeds } from '../../sandbox/sandbox.ts';

const maxLoginFileBytes = 1024 * 1024;

type LoginFile = Pick<LoginNeeds, 'folder' | 'credentialsFileName'>;

/**
 * Registers the tokens in an agent CLI's login file as secrets, so that they are redacted from everything that leaves
 * this PC. The peer never authenticates with these tokens.
 */
export class LoginSecrets {
  #login: LoginFile | undefined;
  #registeredVersion = '';

  /** A CLI renews its login at any time, so call this before each piece of its output is passed on. */
  update(login = this.#login): void {
    this.#login = login;
    if (login === undefined || login.folder === null) return;
    const file = realpathOrNull(join(login.folder, login.credentialsFileName));
    const stats = file === null ? null : lstatOrNull(file);
    if (file === null || !stats?.isFile() || stats.size > maxLoginFileBytes) return;
    const version = [stats.ino, stats.size, stats.ctimeMs].join();
    if (version === this.#registeredVersion) return;
    try {
      // The file's ids are no secrets: a session may name its account.
      registerSettings(login.credentialsFileName, decodeAnyText(readFileSync(file)));
      this.#registeredVersion = version;
    } catch {
      // The file is unreadable, or the user has just logged out.
    }
  }
}
