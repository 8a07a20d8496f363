/**
 * Draws the pictures of README.md into `docs/images/`, each from a real run. `npm run pictures -- screen` draws only one.
 *
 * - `screen` needs `claude`, `codex`, bubblewrap and openssl.
 * - `pull-request` needs Gitea, Chromium, Postgres, bubblewrap and pngquant. It uses the font Inter if that is installed.
 * - `demo` and `inbox` need nothing.
 *
 * `docs/images/page.png` is one of the screenshots of `test/e2e/status/page.test.ts`.
 */
import { writeFileSync } from 'node:fs';
import headless from '@xterm/headless';
import { openDemoMesh } from './demo/mesh.ts';
import { type SampleIssue, sampleIssues } from './demo/sample.ts';
import { signalled } from './demo/signalled.ts';
import { solve } from './demo/solve.ts';
import { drawInbox } from './pictures/inbox.ts';
import { drawPullRequest } from './pictures/pull-request.ts';
import { drawScreen } from './pictures/screen.ts';
import { terminalSvg } from './pictures/terminal-svg.ts';

/** Long enough to kill the worker in the middle of a step. */
const stepMs = 5_000;

const [discount] = sampleIssues as readonly [SampleIssue];

const save = (name: string, svg: string): void =>
  writeFileSync(new URL(`../docs/images/${name}`, import.meta.url), svg);

/** What the demo prints about an issue whose worker is killed. */
async function drawDemo(opened: AsyncDisposableStack): Promise<void> {
  const demo = opened.use(await openDemoMesh(stepMs));
  await demo.mesh.makeWhole();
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

const pictures: Readonly<Record<string, (opened: AsyncDisposableStack) => Promise<void>>> = {
  screen: async (opened) => save('screen.svg', await drawScreen(opened)),
  inbox: async (opened) => save('inbox.svg', await drawInbox(opened)),
  'pull-request': drawPullRequest,
  demo: drawDemo,
};

async function main(names: readonly string[]): Promise<void> {
  const interrupted = signalled();
  for (const name of names.length > 0 ? names : Object.keys(pictures)) {
    const draw = pictures[name];
    if (draw === undefined) throw new Error(`no picture ${name}: choose from ${Object.keys(pictures).join(', ')}`);
    await using opened = new AsyncDisposableStack();
    const signal = await Promise.race([interrupted, draw(opened)]);
    if (signal === undefined) continue;
    process.exitCode = 128 + signal;
    return;
  }
}

await main(process.argv.slice(2));
// After a signal, part of this may still be waiting.
process.exit();
