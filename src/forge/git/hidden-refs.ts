import { cleanUp } from '../../base/files/remove.ts';
import { createTempFolder } from '../../base/files/temp-folder.ts';
import { GitError, type GitRemote, git, quietFetchArgs } from '../../git/git.ts';
import { initBare } from '../../git/remote/mirror.ts';
import { type CommitId, commitIdSchema, type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { swapRef } from './branches.ts';

export interface HiddenRef {
  readonly name: string;
  readonly commit: CommitId;
  /** Absent for a commit that the caller knows. `text` is null if it is too large. */
  readonly content?: { readonly writtenAt: WallMs; readonly text: string | null };
}

export interface HiddenRefsOptions {
  /** Ends with a slash, such as `refs/issue-mesh/0a1b/`. */
  readonly prefix: string;
  readonly subject: string;
  readonly maxBytes: number;
  readonly scratchDir: string;
  /** Returns the URL with a current token. */
  readonly remote: () => Promise<GitRemote>;
}

/** A worker or a poll waits for the answer. */
const timeoutMs = 20_000;
/** The mirror is made anew after this many fetches, which drops the replaced commits. */
const maxFetchesPerMirror = 10_000;

interface Access {
  readonly remote: GitRemote;
  readonly signal: AbortSignal;
}

/**
 * Stores lines of text in a remote repository, outside its branches and tags. Each text is the message of a commit without
 * a parent or files, so a replaced text becomes garbage. The methods throw GitError or ForgeError.
 */
export class HiddenRefs {
  readonly #options: HiddenRefsOptions;
  /** Shows whether the repository uses SHA-1 or SHA-256. */
  #sampleCommit: CommitId | null = null;
  /** Keeps the fetched commits, so that a fetch without news is a single listing. */
  #mirror: { readonly gitDir: string; fetches: number } | null = null;

  constructor(options: HiddenRefsOptions) {
    this.#options = options;
  }

  async read(knownCommits: readonly CommitId[]): Promise<readonly HiddenRef[]> {
    const gitDir = await this.#fetch();
    const format = '--format=%(refname:lstrip=2) %(objectname) %(objectsize) %(committerdate:unix)';
    const { stdout } = await git(['for-each-ref', format, 'refs/hidden/'], { gitDir });
    const refs: HiddenRef[] = [];
    for (const line of stdout.split('\n').filter(Boolean)) {
      const [name = '', id, bytes, seconds] = line.split(' ');
      const commit = commitIdSchema.parse(id);
      if (knownCommits.includes(commit)) refs.push({ name, commit });
      else {
        const text = Number(bytes) > this.#options.maxBytes ? null : await readText(gitDir, commit);
        refs.push({ name, commit, content: { writtenAt: wallMs(Number(seconds) * 1_000), text } });
      }
    }
    return refs;
  }

  /** Replaces the text by compare-and-swap, and returns the new commit. A null `text` deletes the ref. */
  async write(name: string, expected: CommitId | null, text: string | null): Promise<CommitId | null | 'moved'> {
    const access = { remote: await this.#options.remote(), signal: AbortSignal.timeout(timeoutMs) };
    try {
      return await this.#push(name, expected, text, access);
    } catch (error) {
      if (!(error instanceof GitError) || access.signal.aborted) throw error;
      // The repository may use the other hash, or the server may have locked the ref for a competing push.
      await this.#readSampleCommit(access);
      return this.#push(name, expected, text, access);
    }
  }

  async #push(name: string, expectedTip: CommitId | null, text: string | null, { remote, signal }: Access) {
    const { prefix, subject, scratchDir } = this.#options;
    await using folder = await createTempFolder('ref-', scratchDir);
    const gitDir = folder.path;
    await initBare(gitDir, expectedTip ?? this.#sampleCommit);
    const commit = text === null ? null : await writeCommit(gitDir, `${subject}\n\n${text}\n`);
    const { type } = await swapRef(remote, {
      gitDir,
      commit,
      ref: `${prefix}${name}`,
      expectedTip,
      signal,
      omitsPushOptions: true,
    });
    return type === 'moved' ? type : commit;
  }

  /** Updates the mirror, and returns its folder. */
  async #fetch(): Promise<string> {
    const access = { remote: await this.#options.remote(), signal: AbortSignal.timeout(timeoutMs) };
    if ((this.#mirror?.fetches ?? 0) >= maxFetchesPerMirror) await this.#dropMirror();
    try {
      const mirror = this.#mirror ?? (await this.#createMirror(access));
      const { gitDir } = mirror;
      mirror.fetches += 1;
      const args = [...quietFetchArgs, '--prune', '--', access.remote.url, `+${this.#options.prefix}*:refs/hidden/*`];
      // Only version 2 lets the server leave out all other refs, such as one for each pull request.
      await git(args, { ...access, gitDir, settings: [['protocol.version', '2']] });
      return gitDir;
    } catch (error) {
      // A killed fetch leaves lock files behind.
      await this.#dropMirror();
      throw error;
    }
  }

  async #createMirror(access: Access) {
    await this.#readSampleCommit(access);
    const { path: gitDir } = await createTempFolder('refs-', this.#options.scratchDir);
    this.#mirror = { gitDir, fetches: 0 };
    await initBare(gitDir, this.#sampleCommit);
    return this.#mirror;
  }

  async #dropMirror(): Promise<void> {
    const gitDir = this.#mirror?.gitDir;
    this.#mirror = null;
    if (gitDir !== undefined) await cleanUp(gitDir);
  }

  async #readSampleCommit(access: Access): Promise<void> {
    const { stdout } = await git(['ls-remote', '--heads', '--', access.remote.url], access);
    this.#sampleCommit = commitIdSchema.safeParse(stdout.slice(0, stdout.indexOf('\t'))).data ?? null;
  }
}

async function writeCommit(gitDir: string, message: string): Promise<CommitId> {
  const { stdout: tree } = await git(['mktree'], { gitDir, input: '' });
  const settings = [
    ['user.name', 'issue-mesh'],
    ['user.email', 'issue-mesh@localhost'],
  ] as const;
  const { stdout } = await git(['commit-tree', tree], { gitDir, input: message, settings, env: { TZ: 'UTC' } });
  return commitIdSchema.parse(stdout);
}

async function readText(gitDir: string, commit: CommitId): Promise<string> {
  const { stdout } = await git(['cat-file', '-p', commit], { gitDir });
  return stdout.slice(stdout.lastIndexOf('\n') + 1);
}
