import type { Command } from 'commander';
import { connectToRead } from '../connection.ts';
import type { Context } from '../context.ts';
import { parseDayCount, parseMonth } from '../option-parsers.ts';

export interface CostFlags {
  readonly days?: number;
  /** A month such as `2026-03`, or true for the current month. */
  readonly month?: string | true;
  readonly json?: boolean;
}

export function addCostCommand(program: Command, context: Context): void {
  program
    .command('cost')
    .description('show what agents have cost: by day, repository, PC, agent and issue, and per merged pull request')
    .option('--days <number>', 'the number of days to show, including today (default: 7)', parseDayCount)
    .option('--month [month]', 'a calendar month, such as 2026-03 (default: this one)', parseMonth)
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      `
Days are in UTC, as on most bills. Each PC keeps the costs of one year.

Examples:
  peer cost                               # the last seven days
  peer cost --month                       # this month, as on a bill
  peer cost --days 30 --json | jq '[.costs[].costUsd] | add'`,
    )
    .action(async ({ json, ...flags }: CostFlags) => {
      const { dayRangeOf, describeCosts, describeMostUsed } = await import('./describe-costs.ts');
      const { describeOutcomes } = await import('./describe-outcomes.ts');
      const { createNameLookup } = await import('../../view/text/task-text.ts');
      const [from, to] = dayRangeOf(flags, Date.now());
      await using connection = await connectToRead(context);
      const costs = await connection.client.call('costs', { query: { from, to } });
      const nameOf = createNameLookup({ peers: [], names: costs.names });
      if (json === true) return context.out(JSON.stringify(costs));
      context.out(describeCosts(costs.costs, [from, to], nameOf, context.columns));
      const outcomes = describeOutcomes(costs, from, context.columns);
      const mostUsed = describeMostUsed(
        await connection.client.call('tasks', {}),
        [from, to],
        Date.now(),
        context.columns,
      );
      for (const section of [mostUsed, outcomes]) if (section !== null) context.out(`\n${section}`);
      if (costs.knownFrom !== undefined && costs.knownFrom > from)
        context.out(
          `\nCosts before ${costs.knownFrom} may be incomplete on this PC. A PC that was online then may have more data.`,
        );
    });
}
