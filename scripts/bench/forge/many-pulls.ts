import { setTimeout as delay } from 'node:timers/promises';
import { Scene, slug } from '../../../test/e2e/support.ts';
import { waitFor } from '../../../test/support/wait.ts';
import { type Figure, figure } from '../figures.ts';

/**
 * Adds its issue's name at the top of the file, or resolves the conflict there by keeping both sides. On an issue of the
 * backlog, it never ends.
 */
const agentOf = (file: string): string => `cat > /dev/null
while grep -q Backlog "$PEER_TASK_FILE"; do echo working; sleep 2; done
if grep -q '^<<<<<<<' ${file}; then text=$(grep -v '^[<=>]' ${file})
else text=$(echo "- $(grep -oE 'feature[0-9]+' "$PEER_TASK_FILE" | head -n 1)"; cat ${file}); fi
echo "$text" > ${file}; git add ${file}; echo Done.`;

interface Morning {
  readonly pcs: readonly string[];
  readonly count: number;
  readonly file: string;
  /** The issues that get their label before the approvals. */
  readonly backlogCount?: number;
}

/** Approves pull requests that all conflict in `file`, on the fake GitHub's free plan, and measures their merges. */
async function measureMerges({ pcs, count, file, backlogCount = 0 }: Morning) {
  const issues = Array.from({ length: count + backlogCount }, (_, index) => ({
    number: index + 1,
    title: index < count ? `Add feature${index + 1}` : 'Backlog',
  }));
  const repository = { issues, isOnFreePlan: true, people: { 'mesh-bot': 'write', anna: 'write' } } as const;
  await using scene = await Scene.start(
    pcs.map((name) => ({ name })),
    agentOf(file),
    repository,
  );
  const { github } = scene;
  const untilCount = async (what: string, read: () => number): Promise<void> => {
    for (let done = 0; done < count; done += 1)
      await waitFor(
        what,
        () => delay(500).then(() => read() > done),
        () => scene.status('alpha'),
      );
  };
  const readTotals = () => ({
    requests: github.rateLimits.charged + github.graphqlLimits.charged,
    comments: github.pulls().flatMap(({ number }) => github.comments(number)).length,
    ms: performance.now(),
  });
  const hasWholeBacklog = async (): Promise<boolean> => {
    const states = (await scene.status('alpha')).tasks.flatMap(({ title, state }) =>
      title === 'Backlog' ? state : [],
    );
    return states.length === backlogCount && states.includes('assigned');
  };
  scene.push('main', file, '- first release\n');
  scene.push('main', 'Makefile', `test:\n\tgrep -q 'first release' ${file}\n`);
  await scene.peer('alpha').json(['watch', '--repo', slug]);
  // A forge tells the time in seconds. A label must be later than the watch, and an approval later than its commit.
  await delay(2_000);
  for (const { number } of issues.slice(0, count)) github.label(number, 'peer', 'anna');
  await untilCount('the pull requests', () => github.pulls().length);
  for (const { number } of issues.slice(count)) github.label(number, 'peer', 'anna');
  if (backlogCount > 0) await waitFor('the backlog', () => delay(500).then(hasWholeBacklog));
  await delay(10_000);

  for (const { number } of github.pulls()) github.comment(number, 'anna', '/peer merge');
  const before = readTotals();
  const countMerged = (): number => github.pulls().filter(({ state }) => state === 'merged').length;
  await waitFor('the first merge', () => delay(100).then(() => countMerged() > 0));
  const firstMergeMs = performance.now();
  await untilCount('the merges', countMerged);
  const after = readTotals();
  const entries = scene.fileAt('main', file).match(/feature\d+/g) ?? [];
  if (entries.length !== count || new Set(entries).size !== count) throw new Error(`main has ${entries.join(', ')}`);
  if (backlogCount > 0 && !(await hasWholeBacklog())) throw new Error('no agent works on the backlog');
  const followUps = (await scene.status('alpha')).tasks.filter(({ key }) => key.includes('!'));
  const repairs = followUps.filter(({ key }) => key.includes(':conflict:')).flatMap(({ attempts }) => attempts);
  return {
    seconds: (after.ms - before.ms) / 1_000,
    secondsOfLine: (after.ms - firstMergeMs) / 1_000,
    agents: repairs.filter(({ outcome, noAgent, noTurn }) => outcome !== 'refused' && !noAgent && !noTurn).length,
    followUps: followUps.length,
    comments: after.comments - before.comments,
    requests: after.requests - before.requests,
  };
}

/** What two PCs spend on merging pull requests that all conflict in `file`. */
export async function mergeMany(count: number, file: string): Promise<readonly Figure[]> {
  const { seconds, agents, followUps, comments, requests } = await measureMerges({
    pcs: ['alpha', 'beta'],
    count,
    file,
  });
  const name = `${count} conflicts in ${file}`;
  return [
    figure(`${name}: approval → last merge`, seconds, 's'),
    figure(`${name}: agents`, agents, 'runs', count - 1),
    figure(`${name}: repairs and rechecks`, followUps, 'tasks', 2 * count),
    figure(`${name}: comments`, comments, 'comments'),
    figure(`${name}: counted requests`, requests, 'requests', 1_000),
  ];
}

/**
 * Compares an idle PC with one whose only slot holds an agent that never ends, while `count` more issues wait. The time runs from
 * the first merge, because on both PCs the poll that finds the approvals comes after anything up to 30 s.
 */
export async function mergeBesideAgent(count: number): Promise<readonly Figure[]> {
  const morning = { pcs: ['alpha'], count, file: 'CHANGELOG.md' };
  const idle = await measureMerges(morning);
  const busy = await measureMerges({ ...morning, backlogCount: count + 1 });
  const name = `${count} conflicts in a change log`;
  return [
    figure(`${name}, idle PC: first → last merge`, idle.secondsOfLine, 's'),
    figure(`${name}, busy PC: first → last merge`, busy.secondsOfLine, 's'),
    figure(`${name}: busy PC compared with idle PC`, busy.secondsOfLine / idle.secondsOfLine, '×', 1.2),
    figure(`${name}, busy PC: agents for repairs`, busy.agents, 'runs', 0),
  ];
}
