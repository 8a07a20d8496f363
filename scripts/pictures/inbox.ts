/** One `peer inbox` with a question, a plan, a failure and a result. A scripted API plays the built-in agent's model. */
import { messagesApi } from '../../test/support/messages-api/kind.ts';
import { type Script, says, turn, uses } from '../../test/support/messages-api/script.ts';
import { TerminalRun } from '../../test/support/system/terminal.ts';
import { waitFor } from '../../test/support/wait.ts';
import { openSampleForge } from '../demo/mesh.ts';
import { sampleIssues } from '../demo/sample.ts';
import { terminalSvg } from './terminal-svg.ts';

/** The terminal is high enough for the whole run. */
const [columns, rows] = [108, 120];
const [question, plan, failure, result] = [8, 7, 6, 2];

/** The commands of each issue's agent, and then its last message. */
const replies: Readonly<Record<number, readonly string[]>> = {
  [question]: ['QUESTION: Should the currency come before the amount?'],
  [plan]: ['1. Add `alt="A widget"` to the picture in web/index.html.\n2. Run the tests.'],
  [failure]: ['ls deploy', 'cat deploy/release.sh', ...Array<string>(20).fill('shellcheck-all deploy'), 'Done.'],
  [result]: ["sed -i 's/Widgts/Widgets/' web/index.html", 'Fixed the heading.'],
};

const model: Script = (call) => {
  const request = JSON.stringify(call.body);
  const issue = sampleIssues.find(({ title }) => request.includes(JSON.stringify(title).slice(1, -1)));
  const steps = (call.tools.length > 0 && replies[issue?.number ?? 0]) || ['ok'];
  const command = steps.slice(0, -1)[call.turnsSoFar];
  return turn([command === undefined ? says(steps.at(-1) ?? '') : uses('bash', { command })]);
};

/** Also prints the whole run, from which `docs/guides/morning.md` quotes. */
export async function drawInbox(opened: AsyncDisposableStack): Promise<string> {
  const { mesh, slug, gitHubEnv } = await openSampleForge(opened);
  const env = {
    ANTHROPIC_BASE_URL: opened.use(await messagesApi.start(model)).url,
    ANTHROPIC_API_KEY: 'key-of-ann-1234',
  };
  const peer = mesh.add({ name: 'desktop', env, config: { executor: 'anthropic' } }, gitHubEnv);
  await mesh.makeWhole();
  for (const issue of [question, plan, failure, result]) {
    const { id } = await peer.json<{ id: string }>([
      'submit',
      `${slug}#${issue}`,
      ...(issue === plan ? ['--plan'] : []),
    ]);
    await peer.taskWhere(id, `#${issue} has ended`, ({ state }) => state === 'done' || state === 'failed');
  }
  await peer.json(['watch', '--repo', slug]);
  await peer.json(['pause']);
  console.log((await peer.cli(['inbox'])).stdout);

  const run = opened.use(new TerminalRun('inbox', { ...peer.env, GIT_PAGER: 'cat' }, 'true', { cols: columns, rows }));
  const press = async (prompt: RegExp, keys: string): Promise<void> => {
    await waitFor(
      `the prompt ${prompt}`,
      () => prompt.test(run.lines.join('\n').trimEnd()),
      () => run.lines,
    );
    run.press(keys);
  };
  await press(/\[a\]nswer.*\?$/, 'a');
  await press(/>$/, 'Yes, as in €2.00.\r');
  await press(/approve.*\?$/, 'y');
  await press(/\[r\]etry.*\?$/, 'h');
  await press(/>$/, 'We have no linter for shell scripts.\r');
  await press(/\[m\]erge.*\?$/, 'm');
  await run.ended();
  console.log(run.lines.join('\n').trimEnd());
  // The picture ends before the failure, so that it fits the README. The first line is the harness's.
  const rowCount = run.lines.findIndex((line) => line.startsWith('[3/4]')) - 2;
  await new Promise<void>((resolve) => run.screen.write('\x1b[H\x1b[M', resolve));
  return terminalSvg(run.screen, 'peer inbox', rowCount);
}
