/** The labelled issues of one repository that have no task yet. */
import { z } from 'zod';

const maxListed = 100;

/** Counts all items, and lists the first ones. */
const excerptOf = <Item extends z.ZodType>(item: Item) =>
  z.object({ count: z.int().nonnegative(), first: z.array(item).max(maxListed).readonly() }).exactOptional();

const issueNumberSchema = z.int().positive();

/** A list without items is absent. */
export const waitingIssuesSchema = z.object({
  /** They wait until other issues are closed. */
  blocked: excerptOf(issueNumberSchema),
  /** What they wait for, unless that is blocked itself. A string names an issue elsewhere, as in `acme/api#7`. */
  blockers: excerptOf(issueNumberSchema.or(z.string().max(250))),
  /** Those of the blocked issues that wait for each other. */
  circular: excerptOf(issueNumberSchema),
  /** They wait for a slot of `--max-open`. */
  queued: excerptOf(issueNumberSchema),
  /** They wait for their turn, for the forge's rate limit, or because the mesh has too many open tasks. */
  deferred: excerptOf(issueNumberSchema),
});
export type WaitingIssues = Readonly<z.infer<typeof waitingIssuesSchema>>;

/** The same lists in full, the most important items first. */
export type WaitingIssueLists = { readonly [Name in keyof WaitingIssues]-?: NonNullable<WaitingIssues[Name]>['first'] };

export const toExcerpts = (lists: WaitingIssueLists): WaitingIssues =>
  Object.fromEntries(
    Object.entries(lists)
      .filter(([, items]) => items.length > 0)
      .map(([name, items]) => [name, { count: items.length, first: items.slice(0, maxListed) }]),
  );
