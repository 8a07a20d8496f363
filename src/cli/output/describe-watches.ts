import { ago, localTime, nameText, printable } from '../../base/console-text.ts';
import type { WatchesJson, WatchJson, WatchReply } from '../../peer/control/watch-shapes.ts';
import { usdText } from '../../protocol/values/money.ts';
import { inParts, table, wrapLines } from './table.ts';

const mostRefused = 10;

/** What `peer watch` prints. `self` is this PC's peer. Pure. */
export function describeWatches(
  { watches, rateLimit }: WatchesJson,
  self: string,
  nowMs: number,
  columns: number | null = null,
): string {
  if (watches.length === 0) return 'no repository is watched: start with `peer watch --repo owner/name`';
  const rows = watches.map((watch) => [
    watch.repository,
    printable(watch.label),
    watch.budgetUsd === null ? '-' : usdText(watch.budgetUsd),
    pollerText(watch, self),
    lookText(watch, self, nowMs),
  ]);
  const list = table(['REPOSITORY', 'LABEL', 'BUDGET', 'POLLED BY', 'LAST LOOK'], rows, {
    columns,
    flexible: 'REPOSITORY',
  });
  const problems = watches.flatMap(({ repository, here }) =>
    here?.problem == null ? [] : [`this PC cannot poll ${repository}: ${printable(here.problem)}`],
  );
  const pulls = watches.flatMap((watch) => extraLines(watch).map((line) => `${watch.repository}: ${line}`));
  const quota = rateLimit === null ? [] : [quotaLine(rateLimit)];
  return wrapLines(inParts([list], pulls, problems, refusedLines(watches, nowMs), quota), columns);
}

/** Its former name, its bots, and what happens to pull requests, unless it is the usual. */
const extraLines = ({ formerly, bots, base, autoMerge, here }: WatchJson): readonly string[] => [
  ...(formerly === undefined ? [] : [`it was called ${formerly} before`]),
  ...(bots.length === 0 ? [] : [`${bots.join(', ')} may start work, too`]),
  ...(base === undefined ? [] : [`pull requests go to ${printable(base)}`]),
  ...(autoMerge === true && here?.mergeProblem === undefined
    ? ['pull requests are merged once the rules allow it']
    : []),
  ...(here?.mergeProblem === undefined ? [] : [`no auto-merge: ${printable(here.mergeProblem)}`]),
];

export const quotaLine = ({ remaining, limit, resetAt }: NonNullable<WatchesJson['rateLimit']>): string =>
  `GitHub quota of this PC: ${remaining} of ${limit} requests left until ${localTime(resetAt)}`;

/** `acme/widgets for the label peer, polled by alpha` */
export const watchLine = ({ repository, label, poller }: WatchJson): string =>
  `${repository} for the label ${printable(label)}, ${poller === null ? 'polled by no PC yet' : `polled by ${nameText(poller.name)}`}`;

const pollerText = ({ poller }: WatchJson, self: string): string =>
  poller === null ? 'nobody' : `${nameText(poller.name)}${poller.peer === self ? ' (here)' : ''}`;

/** Only the PC that polls a repository knows when it last did. */
function lookText({ poller, here }: WatchJson, self: string, nowMs: number): string {
  if (poller === null) return '-';
  if (poller.peer !== self) return `run \`peer watch\` on ${nameText(poller.name)}`;
  return here?.lastLookAt == null ? '-' : `${ago(nowMs - Date.parse(here.lastLookAt))} ago`;
}

function refusedLines(watches: readonly WatchJson[], nowMs: number): readonly string[] {
  const refused = watches
    .flatMap(({ repository, here }) => (here?.refused ?? []).map((refusal) => ({ ...refusal, repository })))
    .sort((a, b) => Date.parse(b.at) - Date.parse(a.at))
    .slice(0, mostRefused);
  return refused.map(
    ({ repository, issue, event, at, reason }) =>
      `refused ${repository}#${issue} (${event}, ${ago(nowMs - Date.parse(at))} ago): ${printable(reason)}`,
  );
}

export function describeWatched({ watch, backlog, notes }: WatchReply): string {
  const submitted = backlog.map(({ issue, task }) => `#${issue} is task ${task.slice(0, 8)}`);
  const { budgetUsd } = watch;
  const settings = [...(budgetUsd === null ? [] : [`each issue may cost ${usdText(budgetUsd)}`]), ...extraLines(watch)];
  return [
    `watching ${watchLine(watch)}`,
    ...settings,
    ...notes.map((note) => `note: ${printable(note)}`),
    ...submitted,
    `on each PC, \`peer doctor --repo ${printable(watch.repository)}\` tries its install and tests for free`,
  ].join('\n');
}
