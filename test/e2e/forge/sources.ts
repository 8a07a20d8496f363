import { setImmediate } from 'node:timers/promises';
import { socketPath } from '../../../src/peer/home/socket.ts';
import { type Line, lineTo, type Posted, post } from '../post.ts';
import { names, type Scene, slug, tokenOf } from '../support.ts';
import { labeled, type Webhooks } from '../webhooks.ts';

/** Five ways for an issue into the mesh: one PC polls, three get the webhook, and a person submits it on the last. */
export class Sources {
  readonly #scene: Scene;
  readonly #webhooks: Webhooks;
  readonly #poller: string;
  readonly #told: readonly string[];
  readonly #submitter: string;

  constructor(scene: Scene, webhooks: Webhooks, poller: string) {
    const [submitter = '', ...told] = names.filter((name) => name !== poller);
    this.#scene = scene;
    this.#webhooks = webhooks;
    this.#poller = poller;
    this.#told = told;
    this.#submitter = submitter;
  }

  /**
   * Puts the label on the issues when the poller asks GitHub the next time, and uses the other ways just before the answer
   * leaves. All PCs stand still meanwhile, so that none can tell the others before they have heard of it themselves.
   */
  async reachAll(issues: readonly number[]): Promise<void> {
    const { promise: reached, resolve } = Promise.withResolvers<readonly Posted[]>();
    this.#atNextLook(() => {
      for (const issue of issues) this.#scene.github.label(issue, 'peer', 'acme');
      return async () => {
        const lines = await Promise.all(issues.map(() => this.#linesToOthers()));
        this.#signalAll('SIGSTOP');
        const posts = issues.flatMap((issue, i) => this.#tellOthers(issue, lines[i] ?? []));
        await Promise.all(posts.map(({ arrived }) => arrived));
        resolve(posts);
      };
    });
    // A webhook about a pull request makes a PC look soon.
    await this.#webhooks.send(this.#poller, { action: 'completed', check_suite: {} });
    const posts = await reached;
    // By then, GitHub's answer has left, too.
    await setImmediate();
    this.#signalAll('SIGCONT');
    await Promise.all(posts.map(({ answer }) => answer));
  }

  #signalAll(signal: 'SIGSTOP' | 'SIGCONT'): void {
    for (const peer of this.#scene.mesh.peers) peer.signal(signal);
  }

  #atNextLook(run: () => () => Promise<void>): void {
    const { github } = this.#scene;
    const isPoller = (): boolean => github.requests.at(-1)?.token === tokenOf(this.#poller);
    github.plan('issues/list-events-for-repo', {
      type: 'first',
      run: () => (isPoller() ? run() : this.#atNextLook(run)),
    });
  }

  /** The submitter's is the last one. */
  #linesToOthers(): Promise<readonly Line[]> {
    const { home } = this.#scene.peer(this.#submitter);
    const webhooks = this.#told.map((name) => this.#webhooks.lineTo(name));
    return Promise.all([...webhooks, lineTo({ path: socketPath({ folder: home }) })]);
  }

  #tellOthers(issue: number, lines: readonly Line[]): readonly Posted[] {
    const webhooks = lines.slice(0, -1).map((line) => this.#webhooks.sendOn(line, labeled(issue, 'acme')));
    // What `peer submit` does, without the time that a process takes to start.
    const submission = post(lines.at(-1) as Line, '/api/tasks', JSON.stringify({ issue, repo: slug }));
    return [...webhooks, submission];
  }
}
