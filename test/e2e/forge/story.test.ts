// @module-tag promise (a label becomes a merged pull request)

import { afterAll, beforeAll, expect, it } from 'vitest';
import { rankByHash } from '../../../src/election/electorate.ts';
import { waitFor } from '../../support/wait.ts';
import { heldIn, letGo, untilLetGo } from '../held-agents.ts';
import { Scene, slug } from '../support.ts';
import { closed, commented, examples, labeled, Webhooks } from '../webhooks.ts';

/** Writes its prompts into the repository, and then does what they ask for. */
const agent = untilLetGo(
  [
    'run=$(($(ls prompt-*.txt 2>/dev/null | wc -l) + 1))',
    'cat > prompt-$run.txt',
    'picture=$(sed -n "s/.*\\[image: \\(.*\\)\\].*/\\1/p" prompt-$run.txt)',
    'if [ -n "$picture" ]; then cp "$picture" seen.gif; fi',
    'if grep -q "use French" prompt-$run.txt; then echo bonjour > greeting.txt; [ $run != 2 ] || echo In French now.; fi',
    'if grep -q "please fix" prompt-$run.txt; then echo "Bonjour à tous" > greeting.txt; fi',
    '[ -f greeting.txt ] || echo hello > greeting.txt',
    'sed -n "s/^Comment \\([0-9]*\\) on .*/REPLY \\1\\nDone in run $run./p" prompt-$run.txt',
  ].join('; '),
);

const [blocker, issue] = [20, 21];
const branch = `peer/issue-${issue}`;
const picture = '0c0d-1a2b';
const screenshot = 'GIF89a, and the pixels';

/** The mesh answers line comments that are 30 s old. GitHub's clock is late, but too little for a warning. */
let lateByMs = 50_000;
const clock = (): number => Date.now() - lateByMs;

let scene: Scene;
let webhooks: Webhooks;

beforeAll(async () => {
  webhooks = await Webhooks.create();
  scene = await Scene.start(webhooks.starts().slice(0, 2), agent, {
    pictures: { [picture]: Buffer.from(screenshot) },
    requiredChecks: ['lint', 'test'],
    now: clock,
  });
  scene.github.addIssue({ number: blocker, title: 'Choose a greeting' });
  const body = `It looks wrong:\n\n![Image](https://github.com/user-attachments/assets/${picture})`;
  scene.github.addIssue({ number: issue, title: 'Greet people', body, blockedBy: [blocker] });
});
afterAll(() => scene[Symbol.asyncDispose]());

it('a blocked issue becomes a merged pull request, and its agent hears the correction and the review', async () => {
  const { github, mesh } = scene;
  const discussion = github.discussion();
  const said = (number: number) => github.comments(number).map(({ author, body }) => `${author}: ${body}`);
  const tasks = async () => (await scene.status('alpha')).tasks;
  const done = (count: number) =>
    waitFor(
      `${count} tasks are done`,
      async () => {
        letGo(mesh);
        return (await tasks()).filter(({ state }) => state === 'done').length >= count;
      },
      tasks,
    );

  const watched = await scene.peer('alpha').cli(['watch', '--repo', slug, '--auto-merge']);
  expect(watched, watched.stderr).toMatchObject({ code: 0 });
  // Two PCs that look at the same moment could both begin the work. So the story waits until the PC that ranks first
  // has taken over the polling, and only that one gets the webhooks.
  const statuses = () => Promise.all(mesh.peers.map((peer) => peer.status()));
  const [first] = rankByHash(
    (await statuses()).map(({ peer }) => peer),
    slug,
  );
  const poller = await waitFor('all PCs know who polls', async () => {
    const pollers = (await statuses()).map(({ watches }) => watches[0]?.poller);
    return pollers.every((one) => one?.peer === first) ? pollers[0]?.name : undefined;
  });
  const tell = (payload: object) => webhooks.send(poller, payload);

  github.label(issue, 'peer', 'acme');
  await tell(labeled(issue, 'acme', clock()));
  await waitFor('the mesh says that it waits', () => said(issue)[0]?.includes(`waits until #${blocker} is closed`));
  expect(await tasks()).toEqual([]);

  github.change('closed', blocker, 'acme');
  await tell(closed(blocker, 'acme', clock()));
  await waitFor('an agent works', () => heldIn(mesh).length > 0, tasks);
  // GitHub's times have whole seconds, and the label must be older than the comment.
  lateByMs /= 2;
  const wish = '/peer use French';
  const request = github.comment(issue, 'acme', wish);
  await tell(commented(issue, request, 'acme', wish, clock()));
  await waitFor('the comment has a reaction', () =>
    github.reactions().includes(`eyes on a comment on #${issue} by mesh-bot`),
  );

  // Before the mesh can look at the pull request, it has a review.
  const review = () => async () => {
    const pull = github.pulls().at(-1)?.number ?? 0;
    const about = { pull, path: 'greeting.txt' };
    const { id } = discussion.comment({ ...about, author: 'style[bot]', body: 'Too short.', replyTo: null });
    discussion.comment({ ...about, author: 'acme', body: 'please fix', replyTo: id });
  };
  github.plan('pulls/create', { type: 'first', run: review });
  await done(1);
  await tell(examples['pull_request_review_comment created']);
  await done(2);

  const commit = scene.branches()[branch] ?? '';
  const lint = { name: 'lint', attempt: 1, log: 'outdated' };
  const test = { name: 'test', workflow: 2, run: 3, step: 'npm test', log: 'no network' };
  const superseded = [
    { ...lint, run: 1, conclusion: 'failure' },
    { ...lint, run: 2, conclusion: 'success' },
  ] as const;
  discussion.check(commit, [...superseded, { ...test, attempt: 1, conclusion: 'failure' }]);
  await tell(examples['check_suite completed']);
  const isRepeated = () => discussion.checks.get(commit)?.some(({ conclusion }) => conclusion === null);
  await waitFor('the failed check runs once more', isRepeated);
  expect(github.pulls()).toMatchObject([{ state: 'open' }]);
  discussion.check(commit, [...superseded, { ...test, attempt: 2, conclusion: 'success' }]);
  await tell(examples['check_suite completed']);
  // The review came after the opening, so passing the checks is not enough.
  const opened = github.pulls()[0]?.number ?? 0;
  await waitFor('the mesh asks for a yes', () => said(opened).some((text) => text.includes('a `/peer merge` after')));
  lateByMs = 0;
  await tell(commented(opened, github.comment(opened, 'acme', '/peer merge'), 'acme', '/peer merge', clock()));
  await waitFor('the merge', () => github.pulls()[0]?.state === 'merged', tasks);
  expect(github.pulls()).toMatchObject([{ head: branch, state: 'merged', commit }]);
  await tell(examples['pull_request closed']);
  await waitFor('every PC knows that it is merged', async () => {
    const all = await statuses();
    return all.every((status) => status.tasks.some(({ result }) => result?.pullRequest?.state === 'merged'));
  });

  const [pull] = github.pulls();
  const number = pull?.number ?? 0;
  expect(
    (await tasks()).map(({ state, attempt, reason, key }) => [state, attempt, reason && `${key}: ${reason}`]),
  ).toEqual([
    ['done', 1, null],
    ['done', 1, null],
  ]);
  expect(scene.filesAt('main')).toEqual(['greeting.txt', 'prompt-1.txt', 'prompt-2.txt', 'prompt-3.txt', 'seen.gif']);
  expect(scene.fileAt('main', 'seen.gif')).toBe(screenshot);
  expect(scene.fileAt('main', 'greeting.txt')).toBe('Bonjour à tous\n');
  expect(scene.fileAt('main', 'prompt-1.txt')).not.toContain('French');
  expect(scene.fileAt('main', 'prompt-2.txt')).toContain('use French');
  expect(scene.fileAt('main', 'prompt-3.txt')).toMatch(
    /style\[bot\] \(no write access\): Too short\.\nacme: please fix\n/,
  );
  const repeated = github.requests.filter(({ operation }) => operation === 'actions/re-run-workflow-failed-jobs');
  expect(repeated.map(({ path }) => path)).toEqual([expect.stringMatching(/\/runs\/3\//)]);

  await waitFor(
    'the issue shows the result',
    () => said(issue)[0]?.includes(`has a result: #${number}`),
    () => said(issue),
  );
  expect(said(issue)).toEqual([expect.stringMatching(/^mesh-bot: /), 'acme: /peer use French']);
  expect(said(blocker)).toEqual([]);
  const link = `[this comment](${github.serverUrl}/${slug}/issues/${issue}#issuecomment-${request})`;
  const [answer, ...more] = said(number).filter((text) => !text.includes('/peer merge'));
  expect(answer).toContain(`About ${link}:`);
  expect(answer).toContain('In French now.');
  // What the agent has written before its reply gets a comment of its own.
  expect(more).toEqual([expect.stringContaining('answers the review.\n\nworking')]);
  expect(discussion.comments.map(({ author, body }) => `${author}: ${body.split('\n')[0]}`)).toEqual([
    'style[bot]: Too short.',
    'acme: please fix',
    'mesh-bot: Done in run 3.',
  ]);
  expect(github.violations()).toEqual([]);
});
