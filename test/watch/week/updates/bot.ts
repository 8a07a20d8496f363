import type { Account } from '../../../../src/forge/tracker.ts';
import type { Commit, MemoryForge, StoredPull } from '../forge.ts';

/** Opens, rebases, replaces and closes updates, and comments, as Renovate does. */
export class Bot {
  readonly account: Account;
  /** The release that each of its commits updates to, such as `left 2`. */
  readonly releases = new Map<string, string>();
  readonly #forge: MemoryForge;
  readonly #tell: (line: string) => void;

  constructor(account: Account, forge: MemoryForge, tell: (line: string) => void) {
    this.account = account;
    this.#forge = forge;
    this.#tell = (line) => tell(`${account.login} ${line}`);
  }

  /** All updates of one package use the same branch. */
  open(name: string, version: number, quality: Commit['quality'], labels: readonly string[]): StoredPull {
    const [forge, branch] = [this.#forge, `renovate/${name}`];
    const head = this.#commit(`${name} ${version}`, quality);
    forge.push(branch, head);
    const fields = {
      branch,
      base: 'main',
      isDraft: false,
      title: `Update dependency ${name} to v${version}`,
      body: 'Release notes.',
    };
    const pull = forge.openPull(fields, head, this.account);
    this.#signPush(pull);
    for (const label of labels) forge.setLabel(pull.number, label, true, this.account);
    this.#tell(`opens #${pull.number} (${name} ${version}, ${quality}) with ${labels.join(', ')}`);
    return pull;
  }

  /** It leaves a branch alone that has somebody else's commit, and says so once. */
  rebase(pull: StoredPull): void {
    if (this.releases.has(pull.head.id)) this.replace(pull, this.releases.get(pull.head.id) ?? '', pull.head.quality);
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
  replace(pull: StoredPull, release: string, quality: Commit['quality']): void {
    const head = this.#commit(release, quality);
    this.#forge.push(pull.branch, head);
    this.#signPush(pull);
    pull.hasConflict = false;
    this.#tell(`pushes ${head.id.slice(0, 7)} (${release}, ${quality}) to #${pull.number}`);
  }

  close(pull: StoredPull): void {
    this.#tell(`closes #${pull.number}`);
    this.#forge.end(pull, null);
    this.#forge.branches.delete(pull.branch);
  }

  #commit(release: string, quality: Commit['quality']): Commit {
    const commit = Object.assign(this.#forge.commit(null, quality), { calls: null, renames: false });
    this.releases.set(commit.id, release);
    return commit;
  }

  #signPush({ pushes }: StoredPull): void {
    Object.assign(pushes.at(-1) ?? {}, { by: this.account.login, replacesBranch: true });
  }
}
