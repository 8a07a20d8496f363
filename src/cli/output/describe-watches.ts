import { formatElapsed, formatLocalTime, sanitizeLine, sanitizeName } from '../../base/console-text.ts';
import type { WatchesJson, WatchJson, WatchReply } from '../../peer/control/watch-shapes.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { formatTable, joinSections, wrapLines } from './table.ts';

const maxRefusals = 10;

/** Formats the output of `peer watch`. `localPeer` is this PC's peer id. Pure. */
export function describeWatches(
  { watches, rateLimit }: WatchesJson,
  localPeer: string,
  nowMs: number,
  columns: number | null = null,
): string {
  if (watches.length === 0) return 'no repository is watched: start with `peer watch --repo owner/name`';
  const rows = watches.map((watch) => [
    watch.repository,
    sanitizeLine(watch.label),
    watch.budgetUsd === null ? '-' : formatUsd(watch.budgetUsd),
    pollerText(watch, localPeer),
    lastPollText(watch, localPeer, nowMs),
  ]);
  const list = formatTable(['REPOSITORY', 'LABEL', 'BUDGET', 'POLLED BY', 'LAST LOOK'], rows, {
    columns,
    flexible: 'REPOSITORY',
  });
  const problems = watches.flatMap(({ repository, here }) =>
    here?.problem == null ? [] : [`this PC cannot poll ${repository}: ${sanitizeLine(here.problem)}`],
  );
  const settingNotes = watches.flatMap((watch) => settingLines(watch).map((line) => `${watch.repository}: ${line}`));
  const quota = rateLimit === null ? [] : [quotaLine(rateLimit)];
  return wrapLines(joinSections([list], settingNotes, problems, refusedLines(watches, nowMs), quota), columns);
}

/** Describes a watch's non-default settings: former name, allowed bots, base branch and auto-merge. */
const settingLines = ({ formerly, bots, base, autoMerge, here }: WatchJson): readonly string[] => [
  ...(formerly === undefined ? [] : [`it was called ${formerly} before`]),
  ...(bots.length === 0 ? [] : [`${bots.join(', ')} may start work, too`]),
  ...(base === undefined ? [] : [`pull requests go to ${sanitizeLine(base)}`]),
  ...(autoMerge === true && here?.mergeProblem === undefined
    ? ['pull requests are merged once the rules allow it']
    : []),
  ...(here?.mergeProblem === undefined ? [] : [`no auto-merge: ${sanitizeLine(here.mergeProblem)}`]),
];

export const quotaLine = ({ remaining, limit, resetAt }: NonNullable<WatchesJson['rateLimit']>): string =>
  `GitHub quota of this PC: ${remaining} of ${limit} requests left until ${formatLocalTime(resetAt)}`;

/** Summarizes a watch: `acme/widgets for the label peer, polled by alpha`. */
export const watchLine = ({ repository, label, poller }: WatchJson): string =>
  `${repository} for the label ${sanitizeLine(label)}, ${poller === null ? 'polled by no PC yet' : `polled by ${sanitizeName(poller.name)}`}`;

const pollerText = ({ poller }: WatchJson, localPeer: string): string =>
  poller === null ? 'nobody' : `${sanitizeName(poller.name)}${poller.peer === localPeer ? ' (here)' : ''}`;

/** Formats the time since the last poll. Only the PC that polls the repository knows this time. */
function lastPollText({ poller, here }: WatchJson, localPeer: string, nowMs: number): string {
  if (poller === null) return '-';
  if (poller.peer !== localPeer) return `run \`peer watch\` on ${sanitizeName(poller.name)}`;
  return here?.lastLookAt == null ? '-' : `${formatElapsed(nowMs - Date.parse(here.lastLookAt))} ago`;
}

function refusedLines(watches: readonly WatchJson[], nowMs: number): readonly string[] {
  const refused = watches
    .flatMap(({ repository, here }) => (here?.refused ?? []).map((refusal) => ({ ...refusal, repository })))
    .sort((a, b) => Date.parse(b.at) - Date.parse(a.at))
    .slice(0, maxRefusals);
  return refused.map(
    ({ repository, issue, event, at, reason }) =>
      `refused ${repository}#${issue} (${event}, ${formatElapsed(nowMs - Date.parse(at))} ago): ${sanitizeLine(reason)}`,
  );
}

export function describeWatchReply({ watch, backlog, notes }: WatchReply): string {
  const submitted = backlog.map(({ issue, task }) => `#${issue} is task ${task.slice(0, 8)}`);
  const { budgetUsd } = watch;
  const settings = [
    ...(budgetUsd === null ? [] : [`each issue may cost ${formatUsd(budgetUsd)}`]),
    ...settingLines(watch),
  ];
  return [
    `watching ${watchLine(watch)}`,
    ...settings,
    ...notes.map((note) => `note: ${sanitizeLine(note)}`),
    ...submitted,
    `on each PC, \`peer doctor --repo ${sanitizeLine(watch.repository)}\` tries its install and tests for free`,
  ].join('\n');
}
