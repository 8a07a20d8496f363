import { afterAll, beforeAll, expect, it } from 'vitest';
import type { PeerProcess, TaskJson } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';
import { letGo, untilLetGo } from '../held-agents.ts';
import { names, Scene, slug } from '../support.ts';
import { commented, examples, untilNextSecond, Webhooks } from '../webhooks.ts';
import { Sources } from './sources.ts';

interface Watches {
  readonly watches: readonly { readonly repository: string; readonly poller: { readonly name: string } | null }[];
}

/** The session counts the runs of the agent. */
const remember = 'echo once >> "$PEER_SESSION_DIR/runs"; run=$(grep -c . "$PEER_SESSION_DIR/runs")';
const fix = 'sed -i s/helo/hello/ greeting.txt';
const resolve =
  "if grep -q '<<<<' greeting.txt; then printf 'hello\\nhola\\n' > greeting.txt; git add greeting.txt; fi";
/** The agent finds the comments in its prompt, and answers each. */
const answer = 'sed -n "s/^Comment \\([0-9]*\\) on .*/REPLY \\1\\nAbout \\1, run $run./p"';
const followUp = untilLetGo(`${remember}; ${resolve}; echo more >> more.txt; ${answer}`);

let scene: Scene;
let webhooks: Webhooks;

const firstIssue = 100;
/** `test/daemon/watching/many-sources.test.ts` has the same race for 20 issues. */
const roundIssues = Array.from({ length: 4 }, (_, i) => firstIssue + i);

beforeAll(async () => {
  webhooks = await Webhooks.create();
  const isFollowUp = 'grep -q \'"why":\' "$PEER_TASK_FILE"';
  const isUnclear = 'grep -q "Which greeting" "$PEER_TASK_FILE" && ! grep -q "The short one."';
  const asks = `if ${isUnclear}; then echo 'Hi or hello?'; exit 10; fi`;
  const works = `if ${isFollowUp}; then ${followUp}; else ${remember}; ${fix}; fi; echo fixed`;
  scene = await Scene.start(webhooks.starts(), `${asks}; ${works}`);
  scene.github.addIssue({ number: 12, title: 'Which greeting' });
  for (const issue of [10, 11, ...roundIssues]) scene.github.addIssue({ number: issue, title: `Issue ${issue}` });
});
afterAll(() => scene[Symbol.asyncDispose]());

const tasksFor = async (name: string, issue: number): Promise<readonly TaskJson[]> =>
  (await scene.status(name)).tasks.filter(({ key }) => key === `github:${slug}#${issue}`);

const pollerOf = async (name: string): Promise<string | null> => {
  const { watches } = await scene.peer(name).json<Watches>(['watch']);
  return watches.find(({ repository }) => repository === slug)?.poller?.name ?? null;
};

/** For each issue, exactly one task is done, and every other one is its duplicate. */
async function expectOneResult(...issues: readonly number[]): Promise<void> {
  const keyOf = (issue: number): string => `github:${slug}#${issue}`;
  const hasEnded = (tasks: readonly TaskJson[]): boolean =>
    tasks.some(({ state }) => state === 'done') && tasks.every(({ state }) => /done|cancelled/.test(state));
  let open: readonly number[] = [];
  const [tasks = []] = await waitFor(
    'every PC knows a result for each issue',
    async () => {
      const living = scene.mesh.peers.filter(({ isAlive }) => isAlive);
      const known = (await Promise.all(living.map((peer) => peer.status()))).map((status) => status.tasks);
      const isOver = (issue: number): boolean =>
        known.every((all) => hasEnded(all.filter(({ key }) => key === keyOf(issue))));
      open = issues.filter((issue) => !isOver(issue));
      return open.length === 0 && known;
    },
    () => open,
  );
  for (const issue of issues) {
    const [done, ...others] = tasks
      .filter(({ key }) => key === keyOf(issue))
      .toSorted((a, b) => Number(b.state === 'done') - Number(a.state === 'done'));
    expect(others.map(({ duplicateOf }) => duplicateOf)).toEqual(others.map(() => done?.id));
    expect(scene.pullsFor(issue)).toBe(1);
  }
}

it('a repository that this PC cannot watch changes nothing, and says why', async () => {
  const missing = await scene.peer('alpha').cli(['watch', '--repo', 'acme/nothing']);
  expect(missing).toMatchObject({ code: 2, stdout: '' });
  expect(missing.stderr).toMatch(/^peer: GitHub cannot find acme\/nothing/);
  expect(await scene.peer('alpha').json(['watch'])).toMatchObject({ watches: [] });
});

it('three webhooks, a poll and a submission at the same moment: one task, one comment and one pull request for each issue', async () => {
  const watched = await scene.peer('alpha').cli(['watch', '--repo', slug]);
  expect(watched, watched.stderr).toMatchObject({ code: 0 });
  expect(watched.stdout).toContain('created the label peer');
  const sources = new Sources(scene, webhooks, await waitFor('a PC polls', () => pollerOf('beta')));
  await sources.reachAll(roundIssues);
  const comments = (issue: number) => scene.github.comments(issue).map(({ body }) => body);
  for (const issue of roundIssues) {
    const isDone = () => comments(issue).some((body) => body.includes('has a result'));
    await waitFor(`a comment on issue ${issue} shows its result`, isDone, () => comments(issue));
  }
  await expectOneResult(...roundIssues);
  expect(roundIssues.map(comments).filter((some) => some.length !== 1)).toEqual([]);
});

it('the PC that polls is killed: the next one finds what it had not seen, and starts it once', async () => {
  const poller = (await pollerOf('epsilon')) ?? '';
  scene.github.label(10, 'peer', 'acme');
  scene.github.comment(11, 'acme', 'Good idea.\n\n/peer');
  scene.github.comment(8, 'eve', '/peer');
  // Most likely before its next look, which comes up to 30 s later. The next PC looks at once.
  await scene.peer(poller).end();
  await expectOneResult(10, 11);
  const other = names.find((name) => name !== poller) ?? '';
  expect(await tasksFor(other, 8)).toEqual([]);
  expect(await tasksFor(other, 11)).toMatchObject([{ trigger: { event: 'comment', by: 'acme' } }]);
  expect(scene.github.reactions()).toContain('confused on a comment on #8 by mesh-bot');
  expect(scene.github.violations()).toEqual([]);
});

it('a comment answers the question of an agent, and the work continues', async () => {
  const teller = names.find((name) => scene.peer(name).isAlive) ?? '';
  const task = await scene.submit(teller, 12);
  await scene.task(teller, task, 'the question', ({ question }) => question === 'Hi or hello?');
  await untilNextSecond();
  const body = '/peer The short one.';
  const id = scene.github.comment(12, 'acme', body);
  await webhooks.send(teller, commented(12, id, 'acme', body));
  const isDone = async () => (await tasksFor(teller, 12)).some(({ state }) => state === 'done');
  await waitFor('it is done', isDone, () => scene.github.comments(12).map((comment) => comment.body));
  expect(scene.pullsFor(12)).toBe(1);
});

/** The work on one pull request, by PCs of which one after the other is killed. */
class Story {
  readonly #pull: number;
  readonly #spared: PeerProcess[];
  readonly #back: Promise<void>[] = [];

  constructor(pull: number, peers: readonly PeerProcess[]) {
    this.#pull = pull;
    this.#spared = [...peers];
  }

  /**
   * Kills the PC that works on the pull request while its agent is busy, or another one if that has been killed before.
   * It starts again at once.
   */
  async kill(): Promise<void> {
    const worker = await waitFor('a PC works on it', async () => {
      const { tasks } = await scene.status(this.#living());
      const task = tasks.find(({ key, state }) => key.includes(`!${this.#pull}:`) && state === 'assigned');
      return task?.worker != null && scene.peer(task.worker);
    });
    const [victim] = this.#spared.splice(Math.max(0, this.#spared.indexOf(worker)), 1);
    await victim?.end();
    if (victim !== undefined) this.#back.push(victim.start());
  }

  /** Lets the agents finish until the condition is true, and all PCs are back. */
  async until<T>(what: string, condition: () => T | false): Promise<T> {
    const result = await waitFor(
      what,
      () => {
        letGo(scene.mesh);
        return condition();
      },
      async () => (await scene.status(this.#living())).tasks.filter(({ key }) => key.includes(`!${this.#pull}:`)),
    );
    await Promise.all(this.#back);
    return result;
  }

  /** GitHub tells one PC, whoever polls. */
  tell(payload: object): Promise<void> {
    return webhooks.send(this.#living(), payload);
  }

  #living(): string {
    return names.find((name) => scene.peer(name).isAlive) ?? '';
  }
}

it('its pull request is looked after until it is merged, though each of three PCs is killed once', async () => {
  const living = scene.mesh.peers.filter(({ isAlive }) => isAlive);
  const pull = scene.github.pulls().find(({ head }) => head === `peer/issue-${firstIssue}`);
  if (pull === undefined) throw new Error('there is no pull request');
  for (const { number } of scene.github.pulls()) if (number !== pull.number) scene.github.closePull(number);
  const story = new Story(pull.number, living);
  const tip = (): string => scene.branches()[`peer/issue-${firstIssue}`] ?? '';
  const discussion = scene.github.discussion();

  discussion.check(pull.commit, [{ name: 'test', conclusion: 'failure', step: 'npm test', log: 'no more.txt' }]);
  await story.tell(examples['check_suite completed']);
  await story.kill();
  const fixed = await story.until('its failed check is fixed', () => tip() !== pull.commit && tip());
  expect(scene.parentsOf(fixed)).toEqual([pull.commit]);

  // A poll may list the line comments without their review. It waits for the review only while they are recent.
  const at = new Date().toISOString();
  const asked = ['Please add more.', 'And here.', 'Why this file?'].map((body) =>
    discussion.comment({ pull: pull.number, author: 'acme', body, path: 'more.txt', replyTo: null, at }),
  );
  discussion.review({ pull: pull.number, author: 'acme', body: 'Please say more.', state: 'COMMENTED', at });
  await story.tell(examples['pull_request_review submitted']);
  await story.kill();
  const byHand = scene.push(`peer/issue-${firstIssue}`, 'by-hand.txt', 'A person has added this.\n');
  const replies = () => discussion.comments.filter(({ replyTo }) => replyTo !== null);
  const conversation = () => scene.github.comments(pull.number).map(({ body }) => body);
  await story.until(
    'the reviewer has all replies',
    () => replies().length >= asked.length && conversation().some((body) => body.startsWith('About ')),
  );
  expect(scene.parentsOf(tip())).toEqual([byHand]);

  const moved = scene.push('main', 'greeting.txt', 'hola\n');
  await story.tell(examples['pull_request synchronize']);
  await story.kill();
  // The agent also changes another file, which gets a commit of its own on top of the merge (B3).
  await story.until('the conflict is resolved', () => scene.parentsOf(`${tip()}^`).includes(moved));
  expect(scene.fileAt(tip(), 'greeting.txt')).toBe('hello\nhola\n');
  expect(scene.filesAt(tip())).toEqual(['by-hand.txt', 'greeting.txt', 'more.txt']);

  await story.until('the merge is recorded', () =>
    scene.github.pulls().some(({ body }) => body?.includes('resolved a conflict')),
  );
  scene.github.mergePull(pull.number);
  await story.tell(examples['pull_request closed']);
  await waitFor('every PC knows that it is merged', async () => {
    const all = await Promise.all(living.map(({ name }) => tasksFor(name, firstIssue)));
    return all.every((tasks) => tasks.some(({ result }) => result?.pullRequest?.state === 'merged'));
  });
  const answers = replies().map(({ replyTo, author, body }) => [replyTo, author, body.split('\n')[0]]);
  // One session for the issue, the failed check and the review.
  expect(answers.toSorted()).toEqual(asked.map(({ id }) => [id, 'mesh-bot', `About ${id}, run 3.`]));
  const review = discussion.reviews[0]?.id;
  expect(conversation()).toEqual([
    expect.stringContaining('is meant to fix the failed checks'),
    expect.stringContaining(`\n\nAbout ${review}, run 3.\n\n`),
    expect.stringContaining('answers the review.\n\nworking'),
  ]);
  expect(scene.pullsFor(firstIssue)).toBe(1);
  const first = (await tasksFor(living[0]?.name ?? '', firstIssue)).find(({ state }) => state === 'done');
  const told = await living[0]?.cli(['task', first?.id ?? '']);
  expect(told?.stdout).toMatch(/STEP .*\n.* done .*checks.* done .*conflict/is);
  expect(scene.github.violations()).toEqual([]);
});

it('a watch ends for all PCs', async () => {
  const [first, second] = scene.mesh.peers.filter(({ isAlive }) => isAlive);
  expect(await first?.cli(['unwatch', '--repo', slug])).toMatchObject({
    code: 0,
    stdout: `${slug} is no longer watched\n`,
  });
  await waitFor('the others know', async () => (await second?.json<Watches>(['watch']))?.watches.length === 0);
  expect(await first?.cli(['unwatch', '--repo', slug])).toMatchObject({ code: 2, stdout: '' });
});
