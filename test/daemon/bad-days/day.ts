/**
 * A day on which Anna labels issues and approves their pull requests, and Bob requests changes to every third one. The
 * poller and the progress comments are real. Agents and CI are scripted, and take a minute.
 */
import { ForgeError } from '../../../src/forge/errors.ts';
import { formatSection } from '../../../src/forge/text/description.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import { assign, endAttempt, isTerminal } from '../../../src/protocol/state.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { alpha } from '../../peer/control/fake-service.ts';
import type { PullState } from '../../support/fake-github/model.ts';
import { commitFiles, git } from '../../support/git/repository.ts';
import { watchedMesh } from '../watching/polling-pc.ts';

type Mesh = Awaited<ReturnType<typeof watchedMesh>>;

const stepMs = 60_000;
const pollMs = 15_000;
const maxPolls = 300;

export interface DayReport {
  readonly mergedCount: number;
  /** The agents that have started, such as `issue 3` or `reviews 13`. */
  readonly agents: readonly string[];
  readonly cancelledCount: number;
  /** The pull requests in which Bob has requested changes. */
  readonly objectedPulls: readonly number[];
  /** Those that were merged without his approval. */
  readonly overruledPulls: readonly number[];
  /** The mesh's comments on each issue and pull request, at the end. */
  readonly comments: readonly (readonly string[])[];
  /** Every text that a comment of the mesh has had. */
  readonly texts: ReadonlySet<string>;
  readonly deletedCommentCount: number;
  readonly requestCount: number;
}

/** `prepare` can start a bad day. */
export async function liveDay(issueCount: number, prepare: (mesh: Mesh) => void = () => {}): Promise<DayReport> {
  const numbers = Array.from({ length: issueCount }, (_, index) => index + 1);
  const issues = numbers.map((number) => ({ number, title: 'Work', author: 'anna' }));
  const rules = { people: { anna: 'write', bob: 'write' }, requiredChecks: [] } as const;
  await using mesh = await watchedMesh(issues, undefined, false, rules);
  const { github, service, clock } = mesh;
  commitFiles(mesh.bare, 'main', {
    '.github/workflows/ci.yml': 'name: CI\non: pull_request\n',
    '.github/workflows/release.yml': 'name: Release\non: release\n',
  });
  const poll = mesh.start('alpha');
  await poll();
  prepare(mesh);
  const people = new People(mesh);
  const texts = new Set<string>();
  const listComments = () =>
    [...numbers, ...github.pulls().map(({ number }) => number)].map((number) =>
      github.comments(number).flatMap(({ author, body }) => (author === 'mesh-bot' ? body : [])),
    );
  const countMerged = (): number => github.pulls().filter(({ mergedAt }) => mergedAt !== undefined).length;
  // The last polls let the comments catch up with the last merge.
  for (let count = 0, closingPolls = 12; count < maxPolls && closingPolls > 0; count += 1) {
    if (count < issueCount) github.label(count + 1, 'peer', 'anna');
    for (const view of service.tasks())
      if (!isTerminal(view.state) && clock.now() - view.task.body.createdAt >= stepMs) finish(mesh, view);
    for (const pull of github.pulls()) if (pull.state === 'open') people.lookAt(pull);
    await poll(pollMs).catch((error) => (error instanceof ForgeError ? clock.pass(pollMs) : Promise.reject(error)));
    for (const text of listComments().flat()) texts.add(text);
    if (countMerged() < issueCount) continue;
    github.badDay = null;
    closingPolls -= 1;
  }
  const sources = mesh.submitted().flatMap((source) => (source.type === 'prompt' ? [] : source));
  return {
    mergedCount: countMerged(),
    agents: sources
      .map((source) => `${source.type === 'pull' ? source.why : source.type} ${'number' in source && source.number}`)
      .filter((name) => !name.startsWith('recheck')),
    cancelledCount: service.commands.filter(({ type }) => type === 'cancel').length,
    objectedPulls: [...people.objectedHeads.keys()],
    overruledPulls: [...people.objectedHeads.keys()].filter((number) => !people.satisfiedPulls.has(number)),
    comments: listComments(),
    texts,
    deletedCommentCount: github.requests.filter(({ operation }) => operation === 'issues/delete-comment').length,
    requestCount: github.requests.length,
  };
}

/** Ends a task as its worker would. */
function finish({ github, service, clock, bare, tip }: Mesh, view: TaskView): void {
  const { source, key } = view.task.body;
  if (source.type !== 'issue' && source.type !== 'pull') return;
  const branch = source.type === 'pull' ? source.branch : `peer/issue-${source.number}`;
  const parent = source.type === 'pull' ? branch : 'main';
  if (source.type === 'issue' || source.why !== 'recheck')
    git(bare, 'update-ref', `refs/heads/${branch}`, git(bare, 'commit-tree', 'main^{tree}', '-p', parent, '-m', key));
  const commit = git(bare, 'rev-parse', branch) as CommitId;
  const body = `Closes #${source.number}.\n\n${formatSection({ commit, verdict: 'passed', text: 'Verified.' })}`;
  const number =
    source.type === 'pull'
      ? source.number
      : github.openPull({ title: 'Work', body, head: branch, base: 'main', author: 'mesh-bot' });
  const pullRequest = { number, url: 'u', state: 'open' } as const;
  const result = { branch, commit, verified: true, base: tip(), pullRequest };
  const now = clock.now();
  service.change({ ...view, state: endAttempt(assign(view.state, alpha, now), { type: 'done', result }, now) });
}

class People {
  /** The head to which Bob has objected, by pull request. */
  readonly objectedHeads = new Map<number, string>();
  readonly satisfiedPulls = new Set<number>();
  readonly #mesh: Mesh;
  readonly #pushTimes = new Map<string, number>();
  readonly #seenHeads = new Set<string>();

  constructor(mesh: Mesh) {
    this.#mesh = mesh;
  }

  lookAt({ number, commit }: PullState): void {
    const { github, clock } = this.#mesh;
    const ci = (conclusion: 'success' | null): void =>
      github.discussion().check(commit, [{ name: 'test', step: 'Test', log: '', conclusion }]);
    const pushedAt = this.#pushTimes.get(commit);
    if (pushedAt === undefined) {
      this.#pushTimes.set(commit, clock.now());
      ci(null);
    } else if (clock.now() - pushedAt >= stepMs && !this.#seenHeads.has(commit)) {
      this.#seenHeads.add(commit);
      ci('success');
      this.#review(number, commit);
    }
  }

  /** Anna approves in any case, so only Bob's review holds the merge back. */
  #review(pull: number, commit: string): void {
    const { github } = this.#mesh;
    const review = { pull, author: 'bob', commit };
    if (this.objectedHeads.has(pull)) {
      github.discussion().review({ ...review, state: 'APPROVED', body: '', at: this.#secondsAgo(5) });
      this.satisfiedPulls.add(pull);
    } else if (pull % 3 === 0) {
      const body = 'Please rename the function.';
      github.discussion().review({ ...review, state: 'CHANGES_REQUESTED', body, at: this.#secondsAgo(5) });
      this.objectedHeads.set(pull, commit);
    }
    github.comment(pull, 'anna', '/peer merge');
  }

  #secondsAgo(seconds: number): string {
    return new Date(this.#mesh.clock.now() - seconds * 1_000).toISOString();
  }
}
