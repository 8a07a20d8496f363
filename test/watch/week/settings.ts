import type { RuleState } from '../../../src/forge/reviews.ts';
import type { Random } from '../../sim/random.ts';

/** What kind of week it is. A seed draws each setting from a stream of its own, so a new setting changes no other. */
export interface Settings {
  /** Agents propose parts, and pollers are killed or doubled more often. */
  readonly hasParts: boolean;
  /** Whether the mesh uses Anna's token. She cannot approve its pull requests then. */
  readonly isTokenShared: boolean;
  /** What the rules of main demand. The check `test` is required unless that is nothing. */
  readonly demand: RuleState['demand'];
  readonly hasLint: boolean;
  /** Each commit gets a run of the workflow in `workflow.ts`. */
  readonly hasWorkflow: boolean;
  readonly autoMerge: boolean;
  readonly anyBranch: boolean;
  /** Polls begin at the multiples of this interval. */
  readonly pollMs: number;
  /** Requests to the forge are slow or get lost. */
  readonly hasFaults: boolean;
  /** The forge sends webhooks to the PC alpha. Some are late, lost or doubled. */
  readonly hasWebhooks: boolean;
  /** How far the forge's clock is ahead of the PCs' clocks. Negative if it is behind. */
  readonly skewMs: number;
  /** How many ended tasks the mesh keeps before it prunes them. Null for the real limit, which no week reaches. */
  readonly endedKept: number | null;
  /** The repository has labels and commands from before the watch. */
  readonly hasPast: boolean;
  readonly hasBlockers: boolean;
  /** The watch's `--max-open`. Null if it has no limit. */
  readonly maxOpen: number | null;
  /** A bot and a colleague open pull requests. */
  readonly hasOthersPulls: boolean;
  /** A stranger and a bot give commands. */
  readonly hasStrangers: boolean;
  /** Pull requests are retargeted, reopened and stacked, and come from `develop`. A newcomer gets write access. */
  readonly hasBranches: boolean;
  /** Anna sends requests and remarks by e-mail, with a quote and a signature. */
  readonly hasEmails: boolean;
  /** She also sends `/peer`, `/peer stop` and `/peer merge` that way. */
  readonly hasBareEmails: boolean;
  /** She deletes commands. */
  readonly hasDeletions: boolean;
  /** She adds the label `peer:plan` to issues that have had the label `peer`. */
  readonly hasSecondLabel: boolean;
  /** The poller restarts before the first poll after each deed. */
  readonly hasRestarts: boolean;
  /** The PC `away` has its own tasks and polls all week. It reaches only the forge. */
  readonly hasTwoSides?: boolean;
  /** Agents are billed, a review bot may start them, and main conflicts more often. */
  readonly hasCosts?: boolean;
  /** The place in which every change conflicts with every other one. Agents and CI then fail only if a script says so. */
  readonly overlap?: 'code' | 'change-log';
}

export function drawSettings(random: Random): Settings {
  const has = (name: string, share: number): boolean => random.fork(name).chance(share);
  const isTokenShared = has('shared token', 0.3);
  const skew = random.fork('skew');
  return {
    hasParts: false,
    isTokenShared,
    demand: random.fork('demand').weighted({ review: isTokenShared ? 0 : 6, checks: 2, nothing: 2 }),
    hasLint: has('lint', 0.5),
    hasWorkflow: has('workflow', 0.3),
    autoMerge: has('auto-merge', 0.6),
    anyBranch: has('any branch', 0.8),
    pollMs: random.fork('polls').chance(0.2) ? 10_000 : 30_000,
    hasFaults: true,
    hasWebhooks: has('webhooks', 0.3),
    skewMs: skew.chance(0.25) ? skew.pick([-1, 1]) * Math.round(skew.magnitude(1_000, 120_000)) : 0,
    endedKept: has('pruning', 0.25) ? random.fork('kept').whole(0, 2) : null,
    hasPast: has('past', 0.25),
    hasBlockers: has('blockers', 0.25),
    maxOpen: has('limit', 0.25) ? random.fork('slots').pick([1, 1, 2]) : null,
    hasOthersPulls: has('pulls', 0.3),
    hasStrangers: has('strangers', 0.3),
    hasBranches: has('branches', 0.35),
    hasEmails: has('e-mails', 0.3),
    hasBareEmails: has('bare e-mails', 0.2),
    hasDeletions: has('deletions', 0.25),
    hasSecondLabel: has('second label', 0.25),
    hasRestarts: false,
  };
}

export const describeSettings = (settings: Settings): string =>
  Object.entries(settings)
    .flatMap(([name, value]) => (value === false || value === null ? [] : value === true ? name : `${name} ${value}`))
    .join(', ');

/** A week in which nothing special happens. */
export const plainSettings: Settings = {
  hasParts: false,
  isTokenShared: false,
  demand: 'review',
  hasLint: false,
  hasWorkflow: false,
  autoMerge: true,
  anyBranch: true,
  pollMs: 10_000,
  hasFaults: false,
  hasWebhooks: false,
  skewMs: 0,
  endedKept: null,
  hasPast: false,
  hasBlockers: false,
  maxOpen: null,
  hasOthersPulls: false,
  hasStrangers: false,
  hasBranches: false,
  hasEmails: false,
  hasBareEmails: false,
  hasDeletions: false,
  hasSecondLabel: false,
  hasRestarts: false,
};
