import { setTimeout as delay } from 'node:timers/promises';
import { Scene, slug } from '../../../test/e2e/support.ts';
import { TerminalRun } from '../../../test/support/system/terminal.ts';
import { waitFor } from '../../../test/support/wait.ts';
import { type Figure, figure, quantile } from '../figures.ts';

const latencyMs = 100;
const readingMs = 3_000;
const agent = `cat > /dev/null; name=$(grep -oE 'feature[0-9]+' "$PEER_TASK_FILE" | head -n 1); seq 40 > $name.txt; echo Done.`;

/** The time from a key in `peer merge` to the next diff, on the fake GitHub. The mesh merges meanwhile. */
export async function keyToNextDiff(runs: number): Promise<readonly Figure[]> {
  const keys = (['s', 'm'] as const).flatMap((key) => Array.from({ length: runs }, () => key));
  const issues = Array.from({ length: keys.length + 1 }, (_, index) => ({
    number: index + 1,
    title: `Add feature${index + 1}`,
  }));
  await using scene = await Scene.start([{ name: 'alpha' }], agent, {
    issues,
    requiredChecks: [],
    people: { 'mesh-bot': 'write', anna: 'write' },
    tokens: [{ token: 'token-of-anna', login: 'anna', rights: 'write' }],
  });
  const peer = scene.peer('alpha');
  scene.push('main', 'Makefile', 'test:\n\ttest -f greeting.txt\n');
  for (const { number } of issues) await scene.done('alpha', await scene.submit('alpha', number));
  await peer.json(['watch', '--repo', slug]);
  scene.github.latencyMs = latencyMs;

  await using terminal = new TerminalRun('merge', { ...peer.env, GITHUB_TOKEN: 'token-of-anna', GIT_PAGER: 'cat' });
  const countOf = (text: string): number => terminal.output.split(text).length - 1;
  const diffTimes: number[] = [];
  terminal.screen.onWriteParsed(() => {
    if (countOf('diff --git') > diffTimes.length) diffTimes.push(performance.now());
  });
  const untilQuestion = (count: number) =>
    waitFor(
      `question ${count}`,
      () => countOf('[m]erge') >= count && diffTimes.length >= count,
      () => terminal.lines,
    );
  const times: Record<'s' | 'm', number[]> = { s: [], m: [] };
  await untilQuestion(1);
  for (const [index, key] of keys.entries()) {
    await delay(readingMs);
    const pressedAt = performance.now();
    terminal.press(key);
    await untilQuestion(index + 2);
    times[key].push((diffTimes[index + 1] ?? Number.NaN) - pressedAt);
  }
  return (
    [
      ['s', 1_000],
      ['m', 3_000],
    ] as const
  ).flatMap(([key, aimMs]) => [
    figure(`peer merge: ${key} → next diff, ${latencyMs} ms per request, p50`, quantile(times[key], 0.5), 'ms', aimMs),
    figure(`peer merge: ${key} → next diff, worst of ${runs}`, quantile(times[key], 1), 'ms', aimMs),
  ]);
}
