/**
 * Draws the pictures of README.md. The demo's mesh gives two: another PC continues the work of a killed one
 * (`docs/images/demo.svg`), and `peer status` as a live screen (`docs/images/screen.svg`).
 * `docs/images/pull-request.png` needs Gitea, Chromium, Postgres, bubblewrap and pngquant. It uses the font Inter if
 * that is installed. `npm run pictures` takes about three minutes. `docs/images/page.png` is one of the screenshots of
 * `test/e2e/status/page.test.ts`.
 */
import { writeFileSync } from 'node:fs';
import headless from '@xterm/headless';
import { DisposeStack } from '../src/base/files/dispose-stack.ts';
import type { TaskJson } from '../test/support/mesh.ts';
import { TerminalRun } from '../test/support/system/terminal.ts';
import { waitFor } from '../test/support/wait.ts';
import { type DemoMesh, openDemoMesh } from './demo/mesh.ts';
import { type SampleIssue, sampleIssues } from './demo/sample.ts';
import { signalled } from './demo/signalled.ts';
import { solve } from './demo/solve.ts';
import { drawPullRequest } from './pictures/pull-request.ts';
import { terminalSvg } from './pictures/terminal-svg.ts';

/** Long enough for all tasks of the picture to run at the same time. */
const stepMs = 25_000;
const [columns, rows] = [98, 33];

const [discount, , cents, tax, ...others] = sampleIssues as readonly [
  SampleIssue,
  SampleIssue,
  SampleIssue,
  SampleIssue,
];

const save = (name: string, svg: string): void =>
  writeFileSync(new URL(`../docs/images/${name}`, import.meta.url), svg);

/** What the demo prints about an issue whose worker is killed. */
async function drawDemo(demo: DemoMesh): Promise<void> {
  const said: string[] = [];
  await solve(demo, discount, true, (text = '') => said.push(text.replace(/^\n/, '')));
  const terminal = new headless.Terminal({
    cols: Math.max(...said.map(({ length }) => length)),
    rows: said.length,
    allowProposedApi: true,
  });
  const text = said.map((line) => `\x1b[${colourOf(line)}m${line}\x1b[0m`).join('\r\n');
  await new Promise<void>((resolve) => terminal.write(text, resolve));
  save('demo.svg', terminalSvg(terminal, 'npm run demo'));
}

function colourOf(line: string): string {
  const [red, green, cyan, none] = ['31', '32', '36', '0'];
  if (line.startsWith('──')) return cyan;
  if (/^ +(?:kill |-(?!-))/.test(line)) return red;
  return /^ +(?:attempt |done |commit |\+(?!\+))/.test(line) ? green : none;
}

/** The live screen when one PC has just been killed, with tasks in every state. */
async function drawScreen({ mesh, slug }: DemoMesh, opened: DisposeStack): Promise<void> {
  const here = mesh.peer('devops-pc');
  const submit = async (...args: readonly string[]): Promise<string> =>
    (await here.json<{ id: string }>(['submit', ...args, '--repo', slug])).id;
  const isAtWork = ({ progress }: TaskJson & { progress?: { text: string } | null }): boolean =>
    /^(?:reading|changing)/.test(progress?.text ?? '');

  await mesh.makeWhole();
  await here.done(await submit(`${cents.number}`));
  const interrupted = await submit(`${tax.number}`);
  const { worker } = await here.taskWhere(interrupted, 'the first attempt works', isAtWork);
  // The screen follows the task that has been under way the longest: this one.
  const run = opened.use(new TerminalRun('status', here.env));
  await run.shows(/\? help/);
  run.resize(columns, rows);
  await submit('--prompt', 'Build the iPhone app', '--requires', 'ios');
  await mesh.peer(worker ?? '').end('SIGKILL');
  await here.taskWhere(interrupted, 'the second attempt', ({ attempt }) => attempt > 1);
  for (const { number } of others) await submit(`${number}`);
  const isComplete =
    /Needs you 1\n.*To review 2\n.*Working 4\n.*Waiting 1\n[^\n]* busy\n.*── #\d+ The tax.* (?:reading|changing)/s;
  await waitFor(
    'tasks in every state',
    () => isComplete.test(run.lines.join('\n')),
    () => run.lines,
  );
  save('screen.svg', terminalSvg(run.screen, 'peer status'));
  run.press('q');
  await run.ended();
}

async function main(): Promise<void> {
  const interrupted = signalled();
  await using opened = new DisposeStack();
  const demo = opened.use(await openDemoMesh(stepMs));
  const draw = async (): Promise<void> => {
    await drawPullRequest(opened);
    await demo.mesh.makeWhole();
    await drawDemo(demo);
    await drawScreen(demo, opened);
  };
  const signal = await Promise.race([interrupted, draw()]);
  if (signal !== undefined) process.exitCode = 128 + signal;
}

await main();
// After a signal, part of this may still be waiting.
process.exit();
