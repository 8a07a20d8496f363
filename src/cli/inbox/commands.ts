import type { Command } from 'commander';
import { usageError } from '../../base/exit.ts';
import { connectToMesh } from '../connection.ts';
import type { Context } from '../context.ts';
import { resolveHostedRepository } from '../forge/hosted-repository.ts';
import { repoOption } from '../forge/repo-option.ts';
import { collectResultReferences, splitCommit, taskArgumentHelp } from '../option-parsers.ts';

interface Flags {
  readonly repo?: string;
  readonly json?: boolean;
}

export function addInboxCommand(program: Command, context: Context): void {
  program
    .command('inbox')
    .description('go through all questions, plans, failures and results that wait for you')
    .option('--repo <repository>', 'only the work in this repository: owner/name or a URL')
    .option('--json', 'only list the items, as JSON')
    .addHelpText(
      'after',
      `
This command shows each item under "Needs you" and "To review" of \`peer status\`,
and asks what to do. Press ? to see what the keys do. A key does the same as
\`peer answer\`, \`peer retry\`, \`peer dismiss\` or \`peer merge\`. Only results
need your own GitHub or Gitea credentials.

If an item has changed while you read it, the command sends nothing, and shows
what is new. A text that you have typed is kept until it is sent. For a longer
text, Ctrl-G opens $VISUAL or $EDITOR.

Without a terminal, the command lists the items, each with its command.

Examples:
  peer inbox
  peer inbox --repo acme/widgets
  peer inbox --json | jq -r '.items[].command'`,
    )
    .action(async ({ repo, json = false }: Flags) => {
      const repository = await resolveRepository(context, repo);
      const { clearInbox, explainResultsWithoutMesh } = await import('./walk.ts');
      await explainResultsWithoutMesh(context, repository);
      await using connection = await connectToMesh(context, { needsTasks: true });
      await clearInbox(context, connection.client, { repository, json }, hasTerminal(context));
    });
}

const hasTerminal = ({ isTerminal, askKey }: Context): boolean => isTerminal && askKey !== undefined;

const resolveRepository = async (context: Context, repo: string | undefined): Promise<string | null> =>
  repo === undefined ? null : resolveHostedRepository(context, repo, 'given with a number');

export function addMergeCommand(program: Command, context: Context): void {
  program
    .command('merge')
    .description('review finished work, and approve its merge')
    .argument(
      '[id...]',
      `${taskArgumentHelp}; add @COMMIT to approve that commit without a question`,
      collectResultReferences,
    )
    .option(...repoOption)
    .option('--json', 'as JSON, one line for each result; needs ID@COMMIT')
    .addHelpText(
      'after',
      `
Without an id, this command goes through all results under "To review". It shows
each result with its diff, and asks what to do. If you have reviewed or approved
an earlier commit, it shows only what has changed since, and d shows everything.
To also go through questions, plans and failures, run \`peer inbox\`.

To approve, the command comments /peer merge on the pull request, with the
credentials of this shell. The mesh then tests the change again, and merges it.
The repository must be watched, and your account needs write access.

Right above its question, the command prints CI's state, every warning, what
people with write access have written, and each request that has led to no
commit, with the agent's reply. The key m accepts all of that.

ID@COMMIT shows nothing. So it refuses a pull request that has another commit, a
warning, a comment that no agent has answered, a request without a commit, or a
message that came too late for the agent. The exit code is then 1.

Examples:
  peer merge
  peer merge 21 22
  peer merge 21@cc4515a`,
    )
    .action(async (ids: readonly string[], { repo, json = false }: Flags) => {
      const mayAsk = hasTerminal(context) && !json;
      if (!mayAsk && (ids.length === 0 || ids.some((id) => splitCommit(id).commit === null)))
        throw usageError(
          `${json ? 'with --json' : 'without a terminal'}, name each result as ID@COMMIT, such as \`peer merge 21@cc4515a\`: \`peer task ID\` shows the commit`,
        );
      const repository = await resolveRepository(context, repo);
      const { explainResultsWithoutMesh, reviewResults } = await import('./walk.ts');
      await explainResultsWithoutMesh(context, repository);
      await using connection = await connectToMesh(context, { needsTasks: true });
      await reviewResults(context, connection.client, { ids, repository, json });
    });
}
