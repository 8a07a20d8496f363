import { maxAttachments } from '../../src/agents/attempt/attachments.ts';
import { defaultMaxTurns } from '../../src/agents/context/agent-runs.ts';
import { retentionMs as logRetentionMs, maxTotalLogBytes } from '../../src/agents/context/attempt-log.ts';
import { maxPictureBytes, maxPictures } from '../../src/agents/description/output.ts';
import { maxTextLength as maxDescriptionLength } from '../../src/agents/description/section.ts';
import { maxImages } from '../../src/agents/executors/anthropic/conversation.ts';
import { maxCommandTimeoutMs } from '../../src/agents/executors/anthropic/tools.ts';
import { subagentTeamFactor } from '../../src/agents/executors/claude-code/output/subagent-calls.ts';
import { maxEventLength } from '../../src/agents/executors/cli/json-lines.ts';
import { reviewTimeoutMs } from '../../src/agents/review/review-change.ts';
import { maxSpecialistFileBytes, maxFiles as maxSpecialists } from '../../src/agents/specialists/read-specialists.ts';
import { EvidenceLimits, formatLimit } from '../../src/base/evidence-limits.ts';
import { maxReviewedDiffBytes } from '../../src/cli/merge/session.ts';
import { retentionMs as costRetentionMs } from '../../src/daemon/costs/ledger.ts';
import { invitationTtlMs } from '../../src/daemon/mesh/routes.ts';
import { deliveryTimeoutMs } from '../../src/daemon/notify/channels.ts';
import { defaultIdleTimeoutMs, defaultTaskTimeoutMs } from '../../src/daemon/requests/draft.ts';
import { maxSkewMs } from '../../src/forge/clock.ts';
import { maxDownloadBytes } from '../../src/forge/http/http.ts';
import { maxImageBytes } from '../../src/forge/pull-request-forge.ts';
import { maxWholeLogLength } from '../../src/forge/text/step-log.ts';
import { maxBaseBytes } from '../../src/git/base/base.ts';
import { maxTotalBytes as maxTotalBaseBytes, maxUnusedMs } from '../../src/git/base/bases.ts';
import { maxFileBytes as maxPublishedFileBytes } from '../../src/git/commit/checks/large-files.ts';
import { maxCommits } from '../../src/git/commit/history.ts';
import { minFreeBytesToRun, minFreeBytesToStart } from '../../src/git/disk-space.ts';
import { codeTtlMs as signInLinkTtlMs, signInTtlMs } from '../../src/peer/control/http/sign-in.ts';
import { maxOwnServerErrors, maxServerErrorsInRow } from '../../src/peer/core/worker/usage/outages.ts';
import { settings } from '../../src/peer/home/settings/table.ts';
import { allowanceMsFor } from '../../src/project/plan/allowance.ts';
import { maxAgeMs as maxCheckCacheAgeMs } from '../../src/project/run/memory.ts';
import { maxFileBytes as maxLentFileBytes } from '../../src/project/run/setup/lend.ts';
import { maxUnlockedAgeMs } from '../../src/project/run/setup/record.ts';
import { setupTimeoutMs, testTimeoutMs } from '../../src/project/run/shell/shell.ts';
import { maxPassAgeMs } from '../../src/project/run/starting-commit.ts';
import { maxTimeoutMs as maxTestTimeoutMs } from '../../src/project/run/time-limit.ts';
import { documentLifetimeMs, maxDocumentBytes } from '../../src/protocol/mesh/shared-settings.ts';
import { AttemptLimits } from '../../src/protocol/state.ts';
import { defaultBudgetUsd } from '../../src/protocol/task/budget.ts';
import { defaultTiming } from '../../src/protocol/timing.ts';
import { Limits } from '../../src/protocol/values/limits.ts';
import { minFreeBytes as minFreeMemoryBytes } from '../../src/sandbox/limits/limits.ts';
import { pullTrackingMs, replyPeriodMs } from '../../src/view/groups.ts';
import { maxCommandAgeMs } from '../../src/watch/commands/horizon.ts';
import { maxOpinionBytes } from '../../src/watch/conversation/opinions.ts';
import { maxBodyBytes as maxMentionBytes, maxMentions } from '../../src/watch/conversation/read/linked-issues.ts';
import { rebaseTimeoutMs } from '../../src/watch/follow-up/plan/bot-updates.ts';
import { runningCheckTimeoutMs } from '../../src/watch/follow-up/plan/merge/ci.ts';
import { missingCheckTimeoutMs } from '../../src/watch/follow-up/plan/merge/requirements.ts';
import { quietBaseMs } from '../../src/watch/follow-up/plan/merge-line/arrange.ts';
import { maxFollowUps, maxUnattendedRepairs } from '../../src/watch/follow-up/plan/merge-line/repairs.ts';
import { lineCommentDebounceMs, maxCheckFixes, maxRepliesPerThread } from '../../src/watch/follow-up/pull-to-task.ts';
import { maxTurnsPerPoll } from '../../src/watch/intake/poll/turns.ts';
import { activePollIntervalMs, pollIntervalMs } from '../../src/watch/intake/watcher.ts';
import { maxSchedules } from '../../src/watch/schedule/schedule-poller.ts';

/**
 * docs/reference/limits.md. A value links to the section that explains its rule, and test/docs/links.test.ts checks that
 * the section has the same figures.
 */
export const limitsPage = (): string => `<!-- Written by \`npm run docs\` from the code. Do not edit. -->
# Limits

This page lists the limits and timeouts of issue-mesh. Follow a link to read the rule behind a limit. You can change a
limit only if its row names a setting.

## Tasks and agents

| Limit | Value | Setting |
| --- | --- | --- |
| Tasks that one PC runs at the same time | ${settings.capacity.default} | \`--capacity\` |
| Failed attempts before a task fails | [${AttemptLimits.maxFailures}](../guides/issues.md#retry-after-a-failure) | |
| Time that an agent can work in one attempt | [${duration(defaultTaskTimeoutMs)}](../guides/issues.md#change-the-agents-timeout) | \`--timeout\` |
| Time that an agent can run without printing anything | [${duration(defaultIdleTimeoutMs)}](../guides/issues.md#change-the-agents-timeout) | |
| Model turns in one run of Claude Code, Codex or the \`anthropic\` agent, after which the task fails | ${defaultMaxTurns} | |
| Model calls of Claude Code's subagents in one run, after which the task fails | ${defaultMaxTurns} for one subagent, and ${(defaultMaxTurns * subagentTeamFactor).toLocaleString('en-US')} for all together | |
| Errors with the status 500 in a row, on one PC, before a task fails | [${maxOwnServerErrors} if other tasks succeed, otherwise ${maxServerErrorsInRow}](../guides/models.md#what-happens-in-an-outage) | |
| Time for a foreground command of the \`anthropic\` agent | At most ${maxCommandTimeoutMs / 1_000} seconds | |
| Billed cost of a task and the repairs that follow it | [$${defaultBudgetUsd}](../guides/costs.md#what-does-an-issue-cost) | \`--budget-usd\` |
| Cost per day | No limit | \`dailyBudgetUsd\`, \`meshDailyBudgetUsd\` |
| Chances for an agent to fix failing checks, in each attempt | [${settings.maxFixes.default}](../guides/tests.md#what-verified-means) | \`maxFixes\` |
| Time for a review by a second agent | [${duration(reviewTimeoutMs)}](../guides/agents.md#have-a-second-agent-review-each-change) | |
| Time that finished work waits for another PC to test it, before it is published | [${duration(defaultTiming.workMoveTimeoutMs)}](../guides/unequal-pcs.md). A draft can then [wait for days](../guides/unequal-pcs.md#if-only-one-pc-can-run-your-test-command) for the only PC that can run its tests. | |
| Time after which the claim of a silent PC expires | ${duration(defaultTiming.claimTtlMs)} | |
| Time after which a PC takes over a task whose PCs are off | ${duration(defaultTiming.orphanDelayMs)} | |
| Age up to which a PC takes over such a task to start it | ${duration(defaultTiming.orphanMaxAgeMs)} | |
| Wait for an unreachable PC with saved work | ${duration(defaultTiming.savedWorkWaitMs)}, or ${duration(defaultTiming.maxReservationMs)} if it is busy | |
| Time that a PC stays unfit for a repository | [${duration(defaultTiming.checkFaultMs)}](../guides/unequal-pcs.md#unfit-pcs) | |
| Messages that you can send to a working agent | ${Limits.notes} for each task | |
| Unfinished tasks submitted from one PC | ${Limits.openTasks} | |
| Parts in a plan | [2 to ${Limits.parts}](../guides/parts.md#split-an-issue-into-several-pull-requests) | |
| Schedules in one repository | [${maxSchedules}](../guides/schedules.md#how-schedules-run) | |
| Shortest time between two runs of a schedule | [1 hour](../guides/schedules.md#how-schedules-run) | |

## Pull requests

| Limit | Value |
| --- | --- |
| Time for which the mesh follows a pull request | [${duration(pullTrackingMs)}](comments-and-labels.md#how-long-the-mesh-follows-a-pull-request) |
| Follow-ups on one pull request | ${maxFollowUps}, one at a time |
| Repairs of CI in a row, before the mesh waits for a commit from you | [${maxCheckFixes}](../guides/pull-requests.md#when-ci-fails) |
| Conflict repairs by agents while a pull request needs a person | ${maxUnattendedRepairs} |
| Time without a change of the base branch before such a repair | ${duration(quietBaseMs)} |
| Replies from the mesh in one review thread | ${maxRepliesPerThread} |
| Delay between your last line comment and the start of an agent | [${duration(lineCommentDebounceMs)}](../guides/pull-requests.md#ask-for-changes) |
| Time that the mesh waits for an expected CI check to start | ${duration(missingCheckTimeoutMs)} |
| Time before the mesh warns about a CI check that is still running | ${duration(runningCheckTimeoutMs)} |
| Time that a bot gets to resolve a conflict in its own pull request | [${duration(rebaseTimeoutMs)}](../guides/dependency-updates.md#what-happens-to-an-update) |
| Commits from an agent, before the peer squashes them | [${maxCommits}](publishing.md#what-happens-to-commits) |

## Setup and tests

| Limit | Value | Setting |
| --- | --- | --- |
| Time for installing and building | [${duration(setupTimeoutMs)}](setup.md#detected-commands) | |
| Age at which an install without a lock file expires | [${duration(maxUnlockedAgeMs)}](setup.md#when-the-peer-installs-again) | |
| Time for each test command | [${duration(testTimeoutMs)}](../guides/tests.md#give-slow-tests-more-time) | \`timeout-minutes\`, up to [${duration(maxTestTimeoutMs)}](../guides/tests.md#give-slow-tests-more-time) |
| Time for all other checks together, such as linters. Builds before the tests, a package's \`build\` script and browser tests do not count. | As long as the tests took, and at least [${duration(allowanceMsFor(0))}](../guides/tests.md#give-slow-tests-more-time) | |
| Time for which the peer remembers that the base commit has passed its tests | ${duration(maxPassAgeMs)} | |
| Processes and threads (Linux only) | [4,096, or 512 per core](sandbox.md#memory-process-and-disk-limits) if that is more | \`agentLimits\` |
| Free memory below which the peer stops the largest program | [${size(minFreeMemoryBytes)}](sandbox.md#memory-process-and-disk-limits), or less on a small PC | \`agentLimits\` |
| Free disk space below which the peer stops a running attempt | [${size(minFreeBytesToRun)}](sandbox.md#memory-process-and-disk-limits) | \`agentLimits\` |
| Free disk space needed to start an attempt | [${size(minFreeBytesToStart)}](sandbox.md#memory-process-and-disk-limits), or more for a large repository | |

## Sizes

| Limit | Value |
| --- | --- |
| A prompt, or the text of an issue with its comments | ${size(Limits.prompt)} |
| A message from a terminal or the web page | ${size(Limits.reply)}, or ${count(Limits.answer)} characters for a working agent |
| Mentioned issues that an agent gets | ${maxMentions} from the description and ${maxMentions} from comments, with ${size(maxMentionBytes)} each |
| Line comments by bots that an agent gets | ${size(maxOpinionBytes)} |
| One event in the output of an agent's CLI, such as a file that it has read | ${size(maxEventLength)} |
| A diff that \`peer merge\` shows | ${size(maxReviewedDiffBytes)} |
| CI logs that an agent gets as files | ${Limits.checkLogs} logs of ${count(maxWholeLogLength)} characters each |
| A plan or a reply from an agent | ${count(Limits.plan)} characters |
| The description of a pull request | ${count(maxDescriptionLength)} characters |
| Attachments of an issue | The first and the last ${maxAttachments} images of ${size(maxImageBytes)} each, and as many other files of ${size(maxDownloadBytes)} each |
| Images in a conversation of the \`anthropic\` agent | ${maxImages}. The agent removes the oldest images to make room for new ones. |
| Images that an agent adds to its pull request | ${maxPictures} PNG or JPEG files of ${size(maxPictureBytes)} each |
| One file that you provide with \`lend\` | ${size(maxLentFileBytes)} |
| One file in an agent's commit | ${size(maxPublishedFileBytes)} |
| Work that you hand over with \`--here\` | ${size(Limits.checkpoint)} |
| A checkpoint of an agent's work | ${size(Limits.checkpoint)}, or ${size(Limits.finishedCheckpoint)} for finished work |
| Specialist files | ${count(maxSpecialists)} files of ${size(maxSpecialistFileBytes)} each. A guessed specialist reaches other PCs only up to ${size(Limits.specialist)}. |
| The settings and specialists that one PC shares | ${size(maxDocumentBytes)} |
| Warm checkouts | [${size(maxBaseBytes)} each, and ${size(maxTotalBaseBytes)} in total](setup.md#disk-space) |

## Evidence

The peer reads all that decides a test result, a merge, the start of a task, or which files it publishes. Above one of these
limits, the result is "No test result", the mesh waits, or the attempt fails. The message names the limit.

| Limit for | Value |
| --- | --- |
${Object.values(EvidenceLimits)
  .map((limit) => `| ${limit.name.replace(/^./, (first) => first.toUpperCase())} | ${formatLimit(limit)} |`)
  .join('\n')}

## How long data is kept

| Data | Retention |
| --- | --- |
| A question, a plan or a failed task in the list "Needs you" of \`peer status\` | [${duration(replyPeriodMs)}](../guides/morning.md#if-you-leave-an-item-for-later) |
| Cached information about checks | ${duration(maxCheckCacheAgeMs)} |
| An agent's saved work and conversation | ${duration(defaultTiming.savedWorkRetentionMs)} |
| Agent logs | ${duration(logRetentionMs)}, and at most ${size(maxTotalLogBytes)} |
| Unused warm checkouts and installed tools | ${duration(maxUnusedMs)} |
| The [settings of a PC](../guides/managing-pcs.md#settings-on-several-pcs) that is off | ${duration(documentLifetimeMs)} |
| Costs | ${duration(costRetentionMs)} |

## Mesh, forge and API

| Limit | Value |
| --- | --- |
| PCs that store each task | [${Limits.electors}](../guides/managing-pcs.md#what-happens-when-a-pc-goes-offline) |
| PCs in a mesh, including removed PCs | ${Limits.members} |
| Specialties of one PC | ${Limits.specialties} |
| Watched repositories | ${Limits.watches} |
| Allowed bots for each watched repository | ${Limits.botsPerWatch} |
| Largest value of \`--max-open\` | ${Limits.maxOpen} |
| Other repositories that a task can read with \`--with\` | ${Limits.otherRepositories} |
| Size of the options of one watched repository | ${Limits.unknownFields} bytes for each of \`--requires\`, \`--ignore-check\`, \`--review-bot\` and \`--only-from\`. Each login for \`--only-from\` takes its own length, plus up to 12 bytes. |
| Length of the branch name for \`peer watch --base\` | ${Limits.baseBranchName} bytes |
| Time between two polls of a repository | [${duration(pollIntervalMs)}, or ${duration(activePollIntervalMs)}](../guides/github.md#polling) after activity |
| Newly labelled issues that one poll takes in | [${maxTurnsPerPoll}](../guides/github.md#rate-limits) |
| Age of a label or a comment that can still start work | [${duration(maxCommandAgeMs)}](comments-and-labels.md#old-commands), or less if [${count(Limits.tombstones)} tasks](comments-and-labels.md#old-commands) end in that time |
| Difference between a PC's clock and the forge's | [${duration(maxSkewMs)}](../guides/troubleshooting.md#a-clock-is-wrong) |
| Validity of a join code | One use, within [${duration(invitationTtlMs)}](../getting-started/several-pcs.md#2-add-another-pc) |
| Validity of a sign-in link for the web page | One use, within [${duration(signInLinkTtlMs)}](api.md#signing-in-to-the-web-page) |
| Duration of a sign-in | [${duration(signInTtlMs)}](api.md#signing-in-to-the-web-page) |
| Requests to the HTTP API | [50 a second, with a body of up to 1 MiB](api.md#errors-and-limits) |
| Time for a \`notify\` command | [${duration(deliveryTimeoutMs)}](../guides/monitoring.md#get-notifications) |
`;

const count = (value: number): string => value.toLocaleString('en-US');

/** Uses the largest unit that gives a whole number. */
function inLargestUnit(value: number, units: Readonly<Record<string, number>>): string {
  const unit = Object.entries(units).find(([, factor]) => value % factor === 0);
  if (unit === undefined) throw new Error(`${value} is no whole number of ${Object.keys(units).join(', ')}`);
  return `${count(value / unit[1])} ${unit[0]}`;
}

const size = (bytes: number): string => inLargestUnit(bytes, { GiB: 1024 ** 3, MiB: 1024 ** 2, KiB: 1024 });

function duration(ms: number): string {
  const text = inLargestUnit(ms, { day: 24 * 3_600_000, hour: 3_600_000, minute: 60_000, second: 1_000 });
  return text.startsWith('1 ') ? text : `${text}s`;
}
