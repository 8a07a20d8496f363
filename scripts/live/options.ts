import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command, InvalidArgumentError, Option } from 'commander';
import { ExitCodes } from '../../src/base/exit.ts';
import type { Environment } from '../../src/base/process-context.ts';
import { secrets } from '../../src/base/secrets/secrets.ts';
import { forgeAddress } from '../../src/forge/http/address.ts';
import type { RepositoryName } from '../../src/forge/names.ts';
import { parseDurationOption, parseUsdOption } from '../../src/peer/home/settings/flag-parsers.ts';

export interface LiveOptions {
  readonly repository: RepositoryName;
  /** Null for the scripted agent. */
  readonly agent: { readonly executor: string; readonly budgetUsd: number } | null;
  /** The deadline of each wait. */
  readonly timeoutMs: number;
  readonly ciTimeoutMs: number;
  /** The path of the `peer` program. */
  readonly program: string;
  readonly reportPath: string;
}

interface Flags {
  readonly executor?: string;
  readonly budgetUsd?: number;
  readonly timeout?: number;
  readonly ciTimeout?: number;
  readonly program?: string;
  readonly report?: string;
}

/** The other executors need settings from the user's config.json, and cannot keep a budget. */
const executors = ['claude-code', 'codex', 'anthropic'];
const minuteMs = 60_000;

const advice = `
The repository must be empty (no README), or left by an earlier run of this test.

GitHub: use \`gh auth login --scopes workflow\`, or set GITHUB_TOKEN. In the
  repository's Settings → Actions → General, allow GitHub Actions to create
  pull requests.
Gitea: set GITEA_SERVER_URL and GITEA_TOKEN. For the label peer:merge, also set
  GITEA_BOT_TOKEN to the token of a second account with write access.

docs/guides/live-test.md lists the token's permissions.`;

/** Ends the script after `--help` or a wrong argument. */
export function readOptions(env: Environment): LiveOptions {
  const command = new Command('npm run test:live --')
    .description('Tests issue-mesh against GitHub or Gitea, in a scratch repository.')
    .argument('<owner/name>', 'the scratch repository, or its URL', (text) => parseRepository(text, env))
    .addOption(new Option('--executor <which>', 'use a real agent instead of a script').choices(executors))
    .option('--budget-usd <amount>', 'the most that the real agent may cost in this run', parseUsdOption)
    .option(
      '--timeout <duration>',
      'how long to wait for each reaction of the mesh (default: 3m, or 10m with --executor)',
      parseDurationOption,
    )
    .option('--ci-timeout <duration>', 'how long to wait for each workflow run (default: 3m)', parseDurationOption)
    .option('--program <path>', 'the `peer` program to test (default: the one built in this clone)')
    .option('--report <file>', 'where to write the report (default: live-test-TIME.md)')
    .addHelpText('after', advice)
    .showHelpAfterError('For help, run `npm run test:live -- --help`.')
    .configureOutput({ writeErr: (text) => process.stderr.write(secrets.redact(text)) })
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? ExitCodes.done : ExitCodes.usage))
    .parse();
  const { executor, budgetUsd, timeout, ciTimeout, program, report } = command.opts<Flags>();
  const agent = executor !== undefined && budgetUsd !== undefined ? { executor, budgetUsd } : null;
  if (agent === null && (executor ?? budgetUsd) !== undefined)
    command.error('error: a real agent needs both --executor and --budget-usd');
  // npm runs a script in the root of the clone, and names the user's folder in INIT_CWD.
  const resolvePath = (path: string): string => resolve(env.INIT_CWD ?? '.', path);
  return {
    repository: command.processedArgs[0],
    agent,
    timeoutMs: timeout ?? (agent === null ? 3 : 10) * minuteMs,
    ciTimeoutMs: ciTimeout ?? 3 * minuteMs,
    program: resolvePath(program ?? fileURLToPath(new URL('../../dist/cli.js', import.meta.url))),
    reportPath: resolvePath(report ?? `live-test-${new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '')}.md`),
  };
}

function parseRepository(text: string, env: Environment): RepositoryName {
  const { url, urlVariable } = forgeAddress(env);
  const slug = text.startsWith(`${url}/`) ? text.slice(url.length + 1) : text;
  const [, owner, name] = /^(\w[\w.-]*)\/(?!\.\.?\/?$)([\w.-]+?)(?:\.git)?\/?$/.exec(slug) ?? [];
  if (owner !== undefined && name !== undefined) return { owner, name };
  const variables = [...new Set([urlVariable, 'GITEA_SERVER_URL'])].join(' or ');
  throw new InvalidArgumentError(`Expected owner/name, or a URL on ${url}. For another server, set ${variables}.`);
}
