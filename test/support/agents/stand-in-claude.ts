/**
 * A stand-in for the Claude Code CLI. It plays transcripts that the real one has written, and stores conversations in
 * the same place. Its first argument is the folder with its plan and the records of its calls.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** What the stand-in should do, as JSON in a file. */
export interface StandInPlan {
  readonly folder: string;
  /** A file in `test/fixtures/claude-code/`, without its extension. */
  readonly plays: string;
  /** Plays only this many lines. */
  readonly lines: number;
  readonly exitCode: number;
  /** What follows the last line: the end of the process, occasional heartbeats, or nothing. */
  readonly ends: 'exit' | 'heartbeats' | 'silence';
  /** Whether it first calls the API. */
  readonly asks: boolean | 'twice';
  readonly version: string;
  /** Options of the real CLI that this version does not have. */
  readonly lacks: readonly string[];
  /** What `auth status` says. */
  readonly isLoggedIn: boolean;
  /** A shell command that it runs first. */
  readonly does: string;
}

/** How it was called: `calls/<n>.json` in its folder. */
export interface StandInCall {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  readonly prompt: string;
  readonly settings: unknown;
}

/** The options that the real help lists. It hides some others. */
const listed = [
  ...['--allow-account-switch', '--allowedTools', '--append-system-prompt', '--disallowedTools'],
  ...['--include-partial-messages', '--max-budget-usd', '--model', '--setting-sources', '--settings'],
  ...['--output-format', '--permission-mode', '--permission-prompts', '--print', '--resume', '--session-id'],
  ...['--system-prompt-snapshot', '--tools', '--verbose'],
];

if (process.argv[1] === import.meta.filename) await run();

async function run(): Promise<void> {
  const [planFile = '', ...args] = process.argv.slice(2);
  const plan = JSON.parse(readFileSync(planFile, 'utf8')) as StandInPlan;
  if (args[0] === '--version') return say(`${plan.version} (Claude Code)\n`);
  if (args[0] === '--help') return say(helpOf(plan));
  const unknown = args.find((arg) => plan.lacks.includes(arg));
  if (unknown !== undefined) {
    writeFileSync(2, `error: unknown option '${unknown}'\n(Did you mean --bare?)\n`);
    process.exit(1);
  }
  const config = process.env.CLAUDE_CONFIG_DIR ?? join(process.env.HOME ?? '', '.claude');
  const prompt = args[0] === '-p' ? readFileSync(0, 'utf8') : '';
  record(plan, args, prompt, config);
  if (args[0] === 'auth') return say(JSON.stringify({ loggedIn: plan.isLoggedIn }));
  const resumed = after(args, '--resume');
  if (resumed !== null && conversationIn(config, resumed) === undefined) {
    play('no-conversation', 1);
    process.exit(1);
  }
  keep(config, resumed ?? after(args, '--session-id') ?? '', prompt);
  execFileSync('sh', ['-c', plan.does]);
  if (plan.asks) await ask();
  if (plan.asks === 'twice') await ask();
  play(plan.plays, plan.lines);
  if (plan.ends === 'exit') process.exit(plan.exitCode);
  setInterval(() => {
    if (plan.ends === 'heartbeats') say('{"type":"tool_progress","tool_name":"Bash","heartbeat":true}\n');
  }, 100);
}

export function helpOf({ lacks }: Pick<StandInPlan, 'lacks'>): string {
  const lines = listed.filter((one) => !lacks.includes(one)).map((one) => `  ${one} <value>  What it does\n`);
  return `Usage: claude [options]\n${lines.join('')}`;
}

function record({ folder }: StandInPlan, args: readonly string[], prompt: string, config: string): void {
  const calls = join(folder, 'calls');
  mkdirSync(calls, { recursive: true });
  const settings = join(config, 'settings.json');
  const call: StandInCall = {
    args,
    env: process.env as Record<string, string>,
    cwd: process.cwd(),
    prompt,
    settings: existsSync(settings) ? JSON.parse(readFileSync(settings, 'utf8')) : null,
  };
  writeFileSync(join(calls, `${globSync(join(calls, '*')).length}.json`), JSON.stringify(call));
}

/** `globSync` would not follow a link to a project. */
function conversationIn(config: string, id: string): string | undefined {
  const projects = join(config, 'projects');
  const names = existsSync(projects) ? readdirSync(projects) : [];
  return names.map((name) => join(projects, name, `${id}.jsonl`)).find((file) => existsSync(file));
}

function keep(config: string, id: string, prompt: string): void {
  const file =
    conversationIn(config, id) ??
    join(config, 'projects', process.cwd().replaceAll(/[^a-zA-Z0-9]/g, '-'), `${id}.jsonl`);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify({ type: 'user', prompt })}\n`, { flag: 'a' });
}

async function ask(): Promise<void> {
  const { ANTHROPIC_BASE_URL: url, ANTHROPIC_API_KEY, CLAUDE_CODE_OAUTH_TOKEN } = process.env;
  const pass = ANTHROPIC_API_KEY ?? CLAUDE_CODE_OAUTH_TOKEN ?? '';
  const body = JSON.stringify({ model: 'm', max_tokens: 1, messages: [{ role: 'user', content: 'hi' }] });
  const headers = { 'x-api-key': pass, 'content-type': 'application/json' };
  await (await fetch(`${url}/v1/messages`, { method: 'POST', headers, body })).text();
}

function play(name: string, count: number): void {
  const lines = readFileSync(new URL(`../../fixtures/claude-code/${name}.jsonl`, import.meta.url), 'utf8')
    .trim()
    .split('\n');
  for (const line of lines.slice(0, count)) say(`${line}\n`);
}

function say(text: string): void {
  writeFileSync(1, text);
}

function after(args: readonly string[], flag: string): string | null {
  const at = args.indexOf(flag);
  return at < 0 ? null : (args[at + 1] ?? null);
}
