import { hash } from 'node:crypto';
import type { Account } from '../../../../src/forge/tracker.ts';
import type { Commit, MemoryForge, StoredPull } from '../forge.ts';

/** The new version of each dependency that an update raises. */
export type Release = Readonly<Record<string, number>>;

const describe = (release: Release): string => Object.entries(release).flat().join(' ');

/** Opens, rebases, replaces and closes updates, and comments, as Renovate or Dependabot does. */
export class Bot {
  readonly account: Account;
  /** What each of its commits updates to. */
  readonly releases = new Map<string, Release>();
  readonly isDependabot: boolean;
  readonly #forge: MemoryForge;
  readonly #tell: (line: string) => void;

  constructor(account: Account, forge: MemoryForge, tell: (line: string) => void) {
    this.account = account;
    this.isDependabot = account.login.startsWith('dependabot');
    this.#forge = forge;
    this.#tell = (line) => tell(`${account.login} ${line}`);
  }

  open(name: string, version: number, quality: Commit['quality'], labels: readonly string[]): StoredPull {
    return this.openGroup({ [name]: version }, quality, labels);
  }

  openGroup(release: Release, quality: Commit['quality'], labels: readonly string[]): StoredPull {
    const [forge, branch] = [this.#forge, this.branchOf(release)];
    const head = this.#commit(release, quality);
    forge.push(branch, head);
    const fields = { branch, base: 'main', isDraft: false, title: 'Update dependencies', body: 'Release notes.' };
    const pull = forge.openPull(fields, head, this.account);
    this.#signPush(pull);
    for (const label of labels) forge.setLabel(pull.number, label, true, this.account);
    this.#tell(`opens #${pull.number} (${describe(release)}, ${quality}) with ${labels.join(', ')}`);
    return pull;
  }

  /** Renovate keeps one branch for a dependency. Dependabot has one for each version, or for a digest of a group's. */
  branchOf(release: Release): string {
    const names = Object.keys(release);
    if (!this.isDependabot) return `renovate/${names.join('-')}`;
    const name = names.length > 1 ? `group-${hash('sha1', describe(release)).slice(0, 10)}` : describe(release);
    return `dependabot/npm_and_yarn/${name.replace(' ', '-')}`;
  }

  /** Only Dependabot lists the dependencies in its commit message. */
  messageOf(commit: string): string {
    const names = this.isDependabot ? Object.keys(this.releases.get(commit) ?? {}) : [];
    const entries = names.map((name) => `- dependency-name: ${name}\n  dependency-type: direct:production\n`);
    return names.length === 0 ? 'Update' : `Bump\n\n---\nupdated-dependencies:\n${entries.join('')}...\n`;
  }

  /** Renovate pushes a newer version to the same pull request. Dependabot opens a new one, and closes the old one. */
  supersede(pull: StoredPull, release: Release, quality: Commit['quality'], labels: readonly string[]): StoredPull {
    if (!this.isDependabot) {
      this.replace(pull, release, quality);
      return pull;
    }
    const next = this.openGroup(release, quality, labels);
    this.#forge.comment(pull.number, this.account, `Superseded by #${next.number}.`);
    this.close(pull);
    return next;
  }

  /** It leaves a branch alone that has somebody else's commit, and says so once. */
  rebase(pull: StoredPull): void {
    if (this.releases.has(pull.head.id)) this.replace(pull, this.releases.get(pull.head.id) ?? {}, pull.head.quality);
    else if (!this.#forge.commentsOn(pull.number).some(({ by }) => by === this.account)) {
      this.#tell(`says that #${pull.number} was edited`);
      this.#forge.comment(
        pull.number,
        this.account,
        '### Edited\n\nSomebody else has pushed, so I will not rebase this branch.',
      );
    }
  }

  /** Makes the branch anew, and drops whatever else was on it. */
  replace(pull: StoredPull, release: Release, quality: Commit['quality']): void {
    const head = this.#commit(release, quality);
    this.#forge.push(pull.branch, head);
    this.#signPush(pull);
    pull.hasConflict = false;
    this.#tell(`pushes ${head.id.slice(0, 7)} (${describe(release)}, ${quality}) to #${pull.number}`);
  }

  close(pull: StoredPull): void {
    this.#tell(`closes #${pull.number}`);
    this.#forge.end(pull, null);
    this.#forge.branches.delete(pull.branch);
  }

  #commit(release: Release, quality: Commit['quality']): Commit {
    const commit = Object.assign(this.#forge.commit(null, quality), { calls: null, renames: false });
    this.releases.set(commit.id, release);
    return commit;
  }

  #signPush({ pushes }: StoredPull): void {
    Object.assign(pushes.at(-1) ?? {}, { by: this.account.login, replacesBranch: true });
  }
}
