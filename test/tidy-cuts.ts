/**
 * The caps that `tidy.test.ts` accepts in the folders that gather evidence, by their reason. An entry is a file or folder
 * below `src/`, or the end of a file's path with the names of its caps. For evidence, see `src/base/evidence-limits.ts`.
 */
export const acceptedCuts: Readonly<Record<string, readonly string[]>> = {
  'It shortens a text for people or for an agent. No decision reads that text.': [
    ...['agents/executors', 'agents/prompt', 'agents/description', 'agents/testing/agent-setup', 'forge/text'],
    ...['agents/testing/verdict-text.ts', 'agents/testing/setup-text.ts', 'agents/publish/pull-request-text.ts'],
    ...['watch/follow-up/prompt.ts', 'watch/report', 'watch/conversation/fit.ts', 'watch/conversation/opinions.ts'],
    ...['errors', 'excerpt', 'tail'].map((name) => `project/run/output/${name}.ts`),
    'attachments.ts 80 maxAttachments; attempt-result.ts Limits.question; recheck/recheck.ts Limits.plan',
    'intake/repository.ts 200; classify/requirements.ts Limits.line; left-out.ts maxOpenItems; remarks.ts maxRemarks',
    'short-paths.ts readRegularFile; checks/checks.ts maxOutputLength per_page; open.ts Limits.serverUrl; git.ts 400',
    'pull-request-forge.ts maxImageBytes; stranded-work.ts maxPatchFiles; snapshot.ts maxNewTextFiles',
    'clone.ts 100; local/branch.ts 5; trial-merge.ts 100; judge/failures.ts maxEarlierLines; new-tests.ts maxRows',
    'project/failure-lines.ts 3',
    'judge/old-failures.ts maxNames; needed-repositories.ts Limits.otherRepositories; go-events.ts maxKeptLength',
    'read.ts maxComments; closed-runs.ts maxClosedPulls; reread.ts maxClosedPulls; linked-issues.ts maxMentions',
    'merge/status.ts maxBytes; draft.ts Limits.checkLogs Limits.line; performer.ts maxRefusals',
    'parts-tasks.ts Limits.reason Limits.answer; next-round.ts Limits.plan; agent-task.ts Limits.answer',
  ],
  'It fits a finished verdict or a request into a message of the protocol.': [
    ...['agents/testing/with-verdict.ts', 'agents/testing/concern-details.ts'],
    'retest.ts maxCommandLength maxCoveredChecks; command.ts maxEarlierRequests; labels.ts Limits.specialties',
    'read-issue.ts 100',
  ],
  'It bounds memory, and tells its caller the whole size.': ['git-queries.ts maxBytes'],
  'It refuses, and says so.': [
    'agents/specialists',
    'other-repositories.ts Limits.otherRepositories; submodules.ts maxSubmodules; large-files.ts maxFileBytes',
    'large-folders.ts maxNewFolderFiles; bundle.ts maxBytes; commit-folder.ts Limits.finishedCheckpoint',
    'handover.ts Limits.checkpoint; history.ts maxCommits; checks-file.ts maxChars; lend.ts maxFileBytes',
    'schedule-poller.ts maxSchedules; notes.ts Limits.notes; replies.ts Limits.answer; http/api.ts maxRedirects',
  ],
  'It counts tries, or takes a batch whose rest follows later.': [
    'steps.ts maxExcusedFullDisks; new-branch.ts maxLostRaces; downloads.ts maxTries; packages.ts maxLineCount',
    'scheduler.ts maxRunning; repairs.ts maxFollowUps maxUnattendedRepairs; plan/recheck.ts maxTries',
    'accepted-objections.ts maxVainTries',
    'review-bots.ts Limits.reviewThreads maxBotFollowUps; pull-poller.ts maxExtraRounds; family-keeper.ts maxPasses',
    'pull-to-task.ts Limits.reviewThreads maxRepliesPerThread maxCheckFixes; schedule.ts maxFailuresInRow',
    'reconciler.ts maxTurnsPerPoll; rereads.ts maxTurnsPerPoll',
  ],
  "It bounds a cache or the peer's own record, or chooses between two ways to the same result.": [
    'git/base',
    'heard-file.ts readRegularFile; older-versions.ts readRegularFile; attempt-record.ts readRegularFile',
    'disk-guard.ts maxSavedGrowthBytes; hidden-refs.ts maxFetchesPerMirror; mirror.ts maxLoosePerFolder maxPacks',
    'memory.ts maxCounts; pull-planner.ts maxRecordedActions; fingerprints.ts per_page; script.ts maxComments',
    'registry-mirrors.ts maxSearchedPaths; agent-index.ts copyRegularFile',
    'github/client.ts maxPages per_page; gitea/tracker.ts maxRequests',
  ],
  'Beyond it, the careful answer holds: a command runs as written, an agent merges, or a person decides.': [
    'package.ts maxWildcards maxAlternatives; scripts.ts maxRuns',
    'expand-command.ts maxRecipes; narrow-steps.ts maxPathsLength maxSearchedFiles',
    'expression.ts maxValueChars; line-origins.ts maxPrefixes maxLength',
    'routine-merge.ts maxFileBytes; target.ts maxComparedCommits; clean-merges.ts maxHistoryCommits; queries.ts first',
    'bare-command.ts maxCommandLength; mail.ts maxAttributionLength; commit-files.ts maxFollowedPaths',
  ],
  'Patterns see only the start of a line, but lines are compared by all of it.': [
    'output-reader.ts maxMatchedLength; update.ts maxLineLength',
  ],
  'It is the reach of a guess, such as which checks to expect, or why a command has failed.': [
    'guess-specialty.ts maxScannedLength maxKeywordsInReason; instructions.ts maxImportDepth',
    'base-checks.ts maxUncheckedCommits; missing-checks.ts maxEarlierHeads; pull-trigger.ts maxFileLength',
    'unstarted-workflows.ts maxComparedFiles; branches.ts maxSearchDepth maxPullCommits',
    'github/reviews.ts per_page; gitea/reviews.ts maxPages; quotes.ts maxSearchedLength maxComparedLength',
    'obstacles.ts 1_000 maxLinesWithPaths maxSubjectBytes; unpublished.ts maxHandwrittenFiles',
    'tools/requests.ts maxVersionLength; versions.ts 20; changes.ts readRegularBytes',
  ],
};
