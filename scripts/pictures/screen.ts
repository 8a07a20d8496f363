/**
 * The live screen of three PCs on which the real Claude Code and Codex work, each with a subscription. Scripted APIs
 * play the models, behind a proxy that lets nothing reach the vendors.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ToolSpelling } from '../../test/contracts/model-executor.ts';
import { claudeTools } from '../../test/support/agents/claude-tools.ts';
import { codexTools } from '../../test/support/agents/codex-tools.ts';
import { chatGptToken, loginText, startVendors } from '../../test/support/agents/vendors.ts';
import type { Mesh } from '../../test/support/mesh.ts';
import { messagesApi } from '../../test/support/messages-api/kind.ts';
import { type Block, type Script, says, stalledStream, turn } from '../../test/support/messages-api/script.ts';
import { responsesApi } from '../../test/support/responses-api/server.ts';
import { TerminalRun } from '../../test/support/system/terminal.ts';
import { waitFor } from '../../test/support/wait.ts';
import { openSampleForge } from '../demo/mesh.ts';
import { sampleIssues } from '../demo/sample.ts';
import { terminalSvg } from './terminal-svg.ts';

const [columns, rows] = [108, 32];

/** What the model does for an issue. Without a last message, the model is still thinking when the picture is taken. */
interface Solution {
  readonly commands: readonly string[];
  readonly lastMessage?: string;
}

const addTest = (file: string, name: string, assertion: string): string =>
  `printf '%s\\n' '' "test('${name}', () => ${assertion});" >> ${file}`;

const solutions: Readonly<Record<number, Solution>> = {
  1: {
    commands: [
      "sed -i 's/price + (price/price - (price/' src/price.js",
      addTest('test/price.test.js', 'a discount lowers the price', 'assert.equal(discounted(100, 20), 80)'),
    ],
    lastMessage: 'The discount now lowers the price. I added a test.',
  },
  2: { commands: ["sed -i 's/Widgts/Widgets/' web/index.html"], lastMessage: 'Fixed the heading.' },
  3: {
    commands: [addTest('test/format.test.js', 'cents have two digits', 'assert.match(formatted(1.5), /50$/)')],
    lastMessage: 'Added the test.',
  },
  4: { commands: ['grep -rn taxed src test', "sed -i 's/1.16/1.19/' src/price.js"] },
  5: { commands: ["grep -n 'Click here' web/index.html"] },
  6: { commands: ['cat deploy/release.sh'] },
  8: { commands: ['cat src/format.js'], lastMessage: 'QUESTION: Should the currency come before the amount?' },
};

function createModel(tools: ToolSpelling, headers: Readonly<Record<string, string>>): Script {
  const answer = (block: Block) => turn([block], { headers });
  return (call) => {
    const request = JSON.stringify(call.body);
    const issue = sampleIssues.find(({ title }) => request.includes(JSON.stringify(title).slice(1, -1)));
    const solution = solutions[issue?.number ?? 0];
    if (call.tools.length === 0 || solution === undefined) return answer(says('ok'));
    const command = solution.commands[call.turnsSoFar];
    if (command !== undefined) return answer(tools.bash(command));
    return solution.lastMessage === undefined ? stalledStream(answer(says('')), 1) : answer(says(solution.lastMessage));
  };
}

/** Returns the environments of a PC that is logged in to Claude, and of one that is logged in to ChatGPT. */
async function openSubscriptions({ folder }: Mesh, opened: AsyncDisposableStack) {
  const resetsAtSeconds = String(Math.floor(Date.now() / 1_000) + 3 * 3_600);
  const anthropic = createModel(claudeTools, {
    'anthropic-ratelimit-unified-status': 'allowed',
    'anthropic-ratelimit-unified-5h-utilization': '0.28',
    'anthropic-ratelimit-unified-5h-reset': resetsAtSeconds,
  });
  const openAi = createModel(codexTools, {
    'x-codex-primary-used-percent': '15',
    'x-codex-primary-window-minutes': '300',
    'x-codex-primary-reset-at': resetsAtSeconds,
  });
  const openHome = async (name: string, apiUrl: string) => {
    const home = join(folder, `${name}-home`);
    mkdirSync(join(home, `.${name}`), { recursive: true });
    return { ...opened.use(await startVendors(home, apiUrl)).env, HOME: home };
  };
  const claude = await openHome('claude', opened.use(await messagesApi.start(anthropic)).url);
  const codex = await openHome('codex', opened.use(await responsesApi.start(openAi)).url);
  writeFileSync(join(codex.HOME, '.codex', 'auth.json'), loginText(chatGptToken(9)));
  return { claude: { ...claude, CLAUDE_CODE_OAUTH_TOKEN: 'sk-ant-oat01-of-ann' }, codex };
}

export async function drawScreen(opened: AsyncDisposableStack): Promise<string> {
  const { mesh, slug, gitHubEnv } = await openSampleForge(opened);
  const { claude, codex } = await openSubscriptions(mesh, opened);
  const pcs = [
    ['desktop', 'backend', 'claude-code', claude],
    ['laptop', 'frontend', 'codex', codex],
    ['mini', 'testing', 'claude-code', claude],
  ] as const;
  for (const [name, specialty, executor, env] of pcs)
    mesh.add({ name, env, config: { specialties: [specialty], executor, sandbox: 'require' } }, gitHubEnv);
  await mesh.makeWhole();
  const here = mesh.peer('desktop');
  const submit = async (issue: number): Promise<string> =>
    (await here.json<{ id: string }>(['submit', `${slug}#${issue}`])).id;
  const run = opened.use(new TerminalRun('status', here.env));
  const shows = (pattern: RegExp) =>
    waitFor(
      `the screen to show ${pattern}`,
      () => pattern.test(run.lines.join('\n')),
      () => run.lines,
    );
  await run.shows(/\? help/);
  run.resize(columns, rows);

  // One at a time, so that each issue reaches its specialist.
  for (const issue of [1, 2, 3]) await here.done(await submit(issue));
  await submit(8);
  await shows(/Needs you 1/);
  for (const [index, issue] of [4, 5, 6].entries()) {
    await submit(issue);
    await shows(new RegExp(`Working ${index + 1}`));
  }
  await submit(7);
  await shows(/(?: 1\/1 .*){3}To review 3.*.*Working 3\n.*Waiting 1\n[^\n]* busy\n/s);
  // The picture ends above the details pane, which a new reader does not need.
  const dividerRow = run.lines.findIndex((line) => line.startsWith('── '));
  if (dividerRow < 0) throw new Error(`the screen has no details pane:\n${run.lines.join('\n')}`);
  const svg = terminalSvg(run.screen, 'peer status', dividerRow);
  run.press('q');
  await run.ended();
  return svg;
}
