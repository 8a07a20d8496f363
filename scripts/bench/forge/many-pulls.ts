import { setTimeout as delay } from 'node:timers/promises';
import { Scene, slug } from '../../../test/e2e/support.ts';
import { waitFor } from '../../../test/support/wait.ts';
import { type Figure, figure } from '../figures.ts';

/** Adds its issue's name at the top of the file, or resolves the conflict there by keeping both sides. */
const agentOf = (file: string): string => `cat > /dev/null
if grep -q '^<<<<<<<' ${file}; then text=$(grep -v '^[<=>]' ${file})
else text=$(echo "- $(grep -oE 'feature[0-9]+' "$PEER_TASK_FILE" | head -n 1)"; cat ${file}); fi
echo "$text" > ${file}; git add ${file}; echo Done.`;

/** What two PCs spend on merging pull requests that all conflict in `file`, on the fake GitHub's free plan. */
export async function mergeMany(count: number, file: string): Promise<readonly Figure[]> {
  const issues = Array.from({ length: count }, (_, index) => ({ number: index + 1, title: `Add feature${index + 1}` }));
  const repository = { issues, isOnFreePlan: true, people: { 'mesh-bot': 'write', anna: 'write' } } as const;
  await using scene = await Scene.start([{ name: 'alpha' }, { name: 'beta' }], agentOf(file), repository);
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
  scene.push('main', file, '- first release\n');
  scene.push('main', 'Makefile', `test:\n\tgrep -q 'first release' ${file}\n`);
  await scene.peer('alpha').json(['watch', '--repo', slug]);
  // A forge tells the time in seconds. A label must be later than the watch, and an approval later than its commit.
  await delay(2_000);
  for (const { number } of issues) github.label(number, 'peer', 'anna');
  await untilCount('the pull requests', () => github.pulls().length);
  await delay(10_000);

  for (const { number } of github.pulls()) github.comment(number, 'anna', '/peer merge');
  const before = readTotals();
  await untilCount('the merges', () => github.pulls().filter(({ state }) => state === 'merged').length);
  const after = readTotals();
  const entries = scene.fileAt('main', file).match(/feature\d+/g) ?? [];
  if (entries.length !== count || new Set(entries).size !== count) throw new Error(`main has ${entries.join(', ')}`);
  const followUps = (await scene.status('alpha')).tasks.filter(({ key }) => key.includes('!'));
  const repairs = followUps.filter(({ key }) => key.includes(':conflict:')).flatMap(({ attempts }) => attempts);
  const name = `${count} conflicts in ${file}`;
  return [
    figure(`${name}: approval → last merge`, (after.ms - before.ms) / 1_000, 's'),
    figure(`${name}: agents`, repairs.filter(({ noAgent }) => !noAgent).length, 'runs', count - 1),
    figure(`${name}: repairs and rechecks`, followUps.length, 'tasks', 2 * count),
    figure(`${name}: comments`, after.comments - before.comments, 'comments'),
    figure(`${name}: counted requests`, after.requests - before.requests, 'requests', 1_000),
  ];
}
