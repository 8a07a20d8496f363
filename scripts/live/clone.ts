import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { slugOf } from '../../src/forge/names.ts';
import type { ForgeRepository } from '../../src/forge/server.ts';
import { git } from '../../src/git/git.ts';
import { type CommitId, commitIdSchema } from '../../src/protocol/values/ids.ts';

export type Files = Readonly<Record<string, string>>;

const identity = [
  ['user.name', 'issue-mesh live test'],
  ['user.email', 'live-test@example.invalid'],
] as const;

/**
 * The test's own clone of the scratch repository. It uses git and not the API, which answers 409 for an empty repository
 * on GitHub. All methods throw GitError.
 */
export class Clone {
  readonly #folder: string;
  readonly #forge: ForgeRepository;
  readonly #signal: AbortSignal;

  constructor(folder: string, forge: ForgeRepository, signal: AbortSignal) {
    this.#folder = folder;
    this.#forge = forge;
    this.#signal = signal;
  }

  /** Whether the repository has no branch and no tag. */
  async isRemoteEmpty(): Promise<boolean> {
    mkdirSync(this.#folder, { recursive: true });
    await this.#git(['init', '--quiet']);
    return (await this.#gitWithRemote('ls-remote', [])) === '';
  }

  /** The next commit follows the tip of this branch. */
  async checkOut(branch: string): Promise<void> {
    await this.#gitWithRemote('fetch', [`refs/heads/${branch}`]);
    await this.#git(['checkout', '--quiet', '--force', '--detach', 'FETCH_HEAD']);
  }

  async removeAllFiles(): Promise<void> {
    await this.#git(['rm', '--quiet', '-r', '--ignore-unmatch', '.']);
  }

  async commit(message: string, files: Files): Promise<CommitId> {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.#folder, path)), { recursive: true });
      writeFileSync(join(this.#folder, path), text);
    }
    await this.#git(['add', '--all']);
    await this.#git(['commit', '--quiet', '--allow-empty', '--message', message]);
    return commitIdSchema.parse(await this.#git(['rev-parse', 'HEAD']));
  }

  /** Never overwrites a commit. */
  async push(branch: string, account = this.#forge): Promise<void> {
    await this.#gitWithRemote('push', [`HEAD:refs/heads/${branch}`], account);
  }

  async #git(args: readonly string[]): Promise<string> {
    return (await git(args, { cwd: this.#folder, settings: identity, signal: this.#signal })).stdout;
  }

  async #gitWithRemote(command: string, refs: readonly string[], account = this.#forge): Promise<string> {
    const url = `${account.server.url}/${slugOf(account.name)}.git`;
    const remote = { url, authorization: await account.host.gitAuthorization() };
    return (await git([command, '--', url, ...refs], { cwd: this.#folder, remote, signal: this.#signal })).stdout;
  }
}
