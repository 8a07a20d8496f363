import type { Command } from 'commander';
import { usageError } from '../../base/exit.ts';
import { parseList } from '../../base/user-input/list.ts';
import { slugOf } from '../../forge/names.ts';
import type { WatchRequest } from '../../peer/control/schemas/watch.ts';
import {
  createParser,
  createTextParser,
  parseSpecialties,
  parseUsdOption,
} from '../../peer/home/settings/flag-parsers.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { warnAboutUnreachedPcs } from '../../view/text/apart-text.ts';
import { connectToMesh } from '../connection.ts';
import { type Context, clientOf } from '../context.ts';
import { resolveHostedRepository } from '../forge/hosted-repository.ts';
import { isWatched } from '../forge/is-watched.ts';
import { parseCommaList, parseMaxOpen, withOption } from '../option-parsers.ts';
import { printBilling } from '../output/billing.ts';
import { describeWatches, describeWatchReply } from '../output/describe-watches.ts';
import { withProgress } from '../output/progress.ts';
import { wrapLines } from '../output/table.ts';

interface WatchFlags {
  readonly repo?: string;
  readonly label?: string;
  readonly backlog?: boolean;
  readonly allowBot?: readonly string[];
  /** False for `--no-review-bot`. */
  readonly reviewBot?: readonly string[] | false;
  /** False for `--no-only-from`. */
  readonly onlyFrom?: readonly string[] | false;
  readonly budgetUsd?: number;
  readonly base?: string;
  readonly autoMerge?: boolean;
  readonly maxOpen?: number;
  /** False for `--no-requires`. */
  readonly requires?: readonly string[] | false;
  /** False for `--no-with`. */
  readonly with?: readonly string[] | false;
  /** False for `--no-ignore-check`. */
  readonly ignoreCheck?: readonly string[] | false;
  readonly json?: boolean;
}

/** Commas do not separate names, because that of a matrix job has them: `test (ubuntu, 20)`. */
const collectCheckName = (text: string, previous?: readonly string[] | false): readonly string[] => [
  ...(previous || []),
  createTextParser(Limits.unknownFields)(text),
];

/** An empty value, as from an unset variable, must not lift the restriction. */
const parseLogins = createParser('expected a login, or `me`', (text) =>
  parseList(text).length > 0 ? parseList(text) : null,
);
const collectLogins = (text: string, previous?: readonly string[] | false): readonly string[] => [
  ...(previous || []),
  ...parseLogins(text),
];

const collectSpecialties = (text: string, previous?: readonly string[] | false): readonly string[] =>
  parseSpecialties(text, previous || []);

export function addWatchCommand(program: Command, context: Context): void {
  program
    .command('watch')
    .description("turn a repository's labelled issues into pull requests, or list the watched repositories")
    .optionsGroup('What starts work:')
    .option('--repo <repository>', "owner/name or a URL (default: the current clone's origin)")
    .option('--label <name>', 'the label that starts work (default: peer)', createTextParser(50))
    .option('--backlog', 'also submit the open issues that have the label now')
    .option(
      '--max-open <number>',
      'the maximum number of issues in progress or in review; other labelled issues wait (default: 0, no limit)',
      parseMaxOpen,
    )
    .option(
      '--only-from <login>',
      "let only this account start agents; `me` is the token's account; may be repeated",
      collectLogins,
    )
    .option('--no-only-from', 'let everybody with write access start agents (default)')
    .option('--allow-bot <login>', 'a bot that may start work too, such as renovate; may be repeated', parseCommaList)
    .option(
      '--review-bot <login>',
      "a bot whose line comments on the mesh's pull requests start an agent, such as copilot; may be repeated",
      collectLogins,
    )
    .option('--no-review-bot', "let no bot's review start an agent (default)")
    .optionsGroup('The agents:')
    .option(
      '--budget-usd <amount>',
      'the budget for each issue and its follow-ups; an answer or a retry can get a new budget',
      parseUsdOption,
    )
    .option('--requires <list>', 'let only PCs with all these specialties work in the repository', collectSpecialties)
    .option('--no-requires', 'let every PC work in the repository (default)')
    .option(...withOption)
    .option('--no-with', 'let the agent read no other repository (default)')
    .optionsGroup('Pull requests and merges:')
    .option('--base <branch>', 'the base branch of pull requests (default: the default branch)')
    .option('--auto-merge', "merge the mesh's pull requests after an approval, or once required checks pass")
    .option('--no-auto-merge', 'merge only after `peer merge` or a `/peer merge` comment (default)')
    .option(
      '--ignore-check <name>',
      'a CI check or workflow that neither blocks a merge nor starts an agent; may be repeated',
      collectCheckName,
    )
    .option('--no-ignore-check', 'let every CI check count (default)')
    .optionsGroup('Output:')
    .option('--json', 'as JSON')
    .helpOption(true)
    .addHelpText(
      'after',
      `
Without options (except --json), the command lists the watched repositories.

Examples:
  peer watch                              # list
  peer watch --repo acme/widgets --budget-usd 2
  peer watch --repo acme/widgets --max-open 3
  peer watch --repo acme/widgets --only-from me
  peer watch --repo acme/widgets --ignore-check upload
  peer watch --label agent --backlog      # in a clone of the repository

Work on an issue starts when somebody with write access puts the label on it, or
writes a comment with a line such as:
  /peer
  /peer backend: use the new client       # only on PCs with this specialty
  /peer stop                              # cancels it
With --only-from, only the listed accounts start work.
One PC polls GitHub every 30 s. If that PC goes offline, another PC takes over.`,
    )
    .action(async (flags: WatchFlags) => {
      const { json, ...changes } = flags;
      await (Object.keys(changes).length > 0 ? saveWatch(context, flags) : listWatches(context, json === true));
    });
}

export function addUnwatchCommand(program: Command, context: Context): void {
  program
    .command('unwatch')
    .description('stop watching a repository; tasks that it started continue')
    .requiredOption('--repo <repository>', 'owner/name or a URL')
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExample:\n  peer unwatch --repo acme/widgets')
    .action(async ({ repo, json }: { readonly repo: string; readonly json?: boolean }) => {
      const name = await resolveHostedRepository(context, repo);
      await using connection = await connectToMesh(context, { needsTasks: true });
      const reply = await connection.client.call('unwatch', { body: { repo: name } });
      if (json === true) return context.out(JSON.stringify(reply));
      if (reply.type === 'not-watched')
        throw usageError(`${name} is not watched. To list the watched repositories, run \`peer watch\`.`);
      context.out(`${reply.repository ?? name} is no longer watched`);
      for (const warning of warnAboutUnreachedPcs('unwatch', reply.unreached)) context.err(`note: ${warning}`);
    });
}

async function listWatches(context: Context, json: boolean): Promise<void> {
  await using connection = await connectToMesh(context, { needsTasks: true });
  const watches = await connection.client.call('watches');
  if (json) return context.out(JSON.stringify(watches));
  const { peer } = await connection.client.peers();
  context.out(describeWatches(watches, peer, Date.now(), context.columns));
  const currentRepository = await resolveHostedRepository(context, undefined).catch(() => null);
  if (currentRepository !== null && !isWatched(currentRepository, watches.watches))
    context.err(
      `note: ${currentRepository} is not watched. To watch it, run \`peer watch --repo ${currentRepository}\`.`,
    );
}

/**
 * Starts watching a repository, or updates its watch settings. Requires a running peer on this PC. Other commands can
 * fall back to a temporary mesh client, but that client exits with the command and so cannot keep polling.
 */
async function saveWatch(
  context: Context,
  {
    repo,
    allowBot,
    reviewBot,
    with: otherTexts,
    ignoreCheck,
    onlyFrom,
    requires,
    json,
    backlog = false,
    ...watchOptions
  }: WatchFlags,
): Promise<void> {
  for (const [flag, logins] of Object.entries({ '--allow-bot': allowBot, '--review-bot': reviewBot }))
    if (logins && logins.length > Limits.botsPerWatch)
      throw usageError(`${flag} takes at most ${Limits.botsPerWatch} bots, and you gave ${logins.length}`);
  const bots = allowBot === undefined ? {} : { bots: [...allowBot] };
  const request: WatchRequest = {
    ...watchOptions,
    ...bots,
    ...(reviewBot !== undefined && { reviewBots: [...(reviewBot || [])] }),
    ...(otherTexts !== undefined && { with: await parseWithFlag(context, otherTexts || []) }),
    ...(onlyFrom !== undefined && { onlyFrom: [...(onlyFrom || [])] }),
    ...(requires !== undefined && { requires: [...(requires || [])] }),
    ...(ignoreCheck !== undefined && { ignoredChecks: [...(ignoreCheck || [])] }),
    repo: await resolveHostedRepository(context, repo),
    backlog,
  };
  const client = clientOf(context);
  // Other commands accept a list for --label, but this one takes a single label. Warn if the value looks like a list,
  // because a label named `a,b` may be created on GitHub.
  if (parseList(watchOptions.label ?? '').length > 1)
    context.err(`note: --label takes a single label, so "${watchOptions.label}" is used as one name`);
  if (watchOptions.budgetUsd !== undefined) await (await import('../submit.ts')).warnIfCostUnknown(context, client);
  const [owner = '', name = ''] = request.repo.split('/');
  await (await import('../work/local-work.ts')).rememberCloneOrWarn(context, { type: 'github', owner, name });
  // Reading and submitting each issue of a backlog takes about a second.
  const options = { body: request, ...(request.backlog && { timeoutMs: 15 * 60_000 }) };
  const reply = await withProgress(context, 'asking GitHub', client.call('watch', options));
  context.out(json === true ? JSON.stringify(reply) : wrapLines(describeWatchReply(reply), context.columns));
  await printBilling(context, client);
}

async function parseWithFlag(context: Context, texts: readonly string[]): Promise<string[]> {
  const { parseOtherRepositories } = await import('../forge/other-repositories.ts');
  return (await parseOtherRepositories(context, texts)).map(slugOf);
}
