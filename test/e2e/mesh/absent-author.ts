import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import { headlines } from '../../../src/view/text/checks/headline.ts';
import { piecesOfWork, type Work, workWithStep } from '../../../src/view/work.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import type { Gitea } from '../../support/gitea/server.ts';
import { Mesh, type PeerProcess, type PeerStart, type TaskJson } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';

const files = {
  Makefile: ".PHONY: test\ntest:\n\t@echo 'ok 1 - adds'\n",
  // Only `desktop` lends the file. Its content decides whether the command works even there.
  'order.sh': 'set -e\n. ./.env\n! grep -q bug change-*\n',
  '.gitignore': '.env\n',
  'change-0': '',
};
/** The title of the issue says what to write. A repair writes the same again, so a bug stays. */
const agent = `cat > /dev/null; name=$(grep -oE '(bug|feature)[0-9]+' "$PEER_TASK_FILE" | head -n 1); echo $name > change-$name`;

export interface Change {
  readonly task: TaskJson;
  readonly pull: number;
}

/** Released versions have written "Not verified" for several states. */
const labels = [...Object.values(headlines).map(({ label }) => label), 'Not verified'];
const labelPattern = new RegExp(`(?:${labels.join('|')})(?:: it waits)?`);

/** A mesh on Gitea whose first PC, `desktop`, has a test command that no other PC can run. */
export class AuthorScene implements AsyncDisposable {
  readonly mesh: Mesh;
  readonly repository: GiteaRepository;
  readonly lentFile: string;

  private constructor(mesh: Mesh, repository: GiteaRepository) {
    this.mesh = mesh;
    this.repository = repository;
    this.lentFile = join(mesh.folder, 'lent.env');
  }

  static async start(gitea: Gitea, pcs: readonly Pick<PeerStart, 'name' | 'program'>[]): Promise<AuthorScene> {
    const scene = new AuthorScene(Mesh.empty(), await GiteaRepository.create(gitea, files));
    const { slug } = scene.repository;
    writeFileSync(scene.lentFile, 'true\n');
    const settings = { verify: { [slug]: 'sh order.sh' }, lend: { [slug]: { '.env': scene.lentFile } } };
    for (const pc of pcs) {
      const isAuthor = pc.name === 'desktop';
      // The author may take any work, but its single slot makes the other PCs the better bidders.
      const specialties = isAuthor ? pcs.map(({ name }) => name).join() : pc.name;
      const args = [
        '--specialties',
        specialties,
        '--capacity',
        isAuthor ? '1' : '4',
        '--command',
        agent,
        '--http',
        '127.0.0.1:0',
      ];
      const config = { maxFixes: 0, ...(isAuthor && settings) };
      scene.mesh.add({ ...pc, args, config }, gitea.envOf());
    }
    try {
      await scene.mesh.makeWhole();
      for (const peer of scene.mesh.peers)
        await scene.until(`${peer.name} knows the command`, async () =>
          (await peer.cli(['config'])).stdout.includes('order.sh'),
        );
      return scene;
    } catch (error) {
      await scene[Symbol.asyncDispose]();
      throw error;
    }
  }

  get #living(): PeerProcess {
    return this.mesh.peers.findLast(({ isAlive }) => isAlive) ?? expect.unreachable();
  }

  /** Lets the PC `pc`, or the author, work on a new issue, such as `bug1` or `feature2`. */
  async workOn(name: string, pc: string): Promise<Change> {
    const peer = this.mesh.peer(pc);
    const issue = await this.repository.openIssue(`Add ${name}`);
    const { id } = await peer.json<TaskJson>(['submit', `${this.repository.slug}#${issue}`, '--requires', pc]);
    const task = await peer.done(id);
    return { task, pull: task.result?.pullRequest?.number ?? expect.unreachable() };
  }

  async workOf({ task }: Change, peer = this.#living): Promise<Work> {
    return workWithStep(piecesOfWork((await peer.status()).tasks), task.id) ?? expect.unreachable();
  }

  /** Gitea's own state, as `merged`, `draft` or `ready`, and the first words of the result in the description. */
  async stateOf({ pull }: Change): Promise<string> {
    const { merged, draft, body } = await this.repository.pull(pull);
    return `${merged ? 'merged' : draft ? 'draft' : 'ready'}, ${labelPattern.exec(body)}`;
  }

  async reaches(change: Change, state: string): Promise<void> {
    await this.until(`#${change.pull} is ${state}`, async () => (await this.stateOf(change)) === state);
  }

  /** Approves the merge, and waits until the mesh has said why it does not merge. */
  async approve({ pull }: Change): Promise<string> {
    const id = await this.repository.comment(pull, '/peer merge');
    const findAnswer = async () => (await this.repository.comments(pull)).find((one) => one.id > id)?.body;
    return this.until(`the answer on #${pull}`, findAnswer);
  }

  until<T>(what: string, condition: () => Promise<T | false | undefined>): Promise<T> {
    return waitFor(
      what,
      () => delay(1_000).then(condition),
      async () => (await this.#living.cli(['tasks'])).stdout,
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.mesh[Symbol.asyncDispose]();
  }
}
