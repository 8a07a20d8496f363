/**
 * What the OpenAPI document says about the fields of a task. The texts are not on the schema in `view/task-json.ts`,
 * because every command loads that schema, and only this document needs them.
 */
import { causeTable } from '../../../protocol/check-causes.ts';
import { CheckReasons } from '../../../protocol/checks.ts';
import { mergeReasonTypes, rowOf } from '../../../view/text/merge/merge-table.ts';

/** OpenAPI descriptions are CommonMark. */
const withList = (introduction: string, items: readonly string[]): string =>
  `${introduction}\n\n${items.map((item) => `- ${item}`).join('\n')}`;

const mergeReasons = mergeReasonTypes.map((type) => {
  const { kind, actor, wire, text } = rowOf(type);
  return `\`${type}\` (${kind}; who must act: ${actor}; \`merge\` is \`${wire}\`): ${text}`;
});

const checkReasons = CheckReasons.map((code) => `\`${code}\`: ${causeTable[code].brief}`);

/** By the path of the field in the schema `Task`. */
export const taskFieldDescriptions: Readonly<Record<string, string>> = {
  status: withList('The state of the task, combined with what happened afterwards.', [
    '`waiting`, `working`: The task has not ended. If it is waiting, `stalled` gives the reason.',
    '`needs-answer`, `failed`: The task needs your attention. See `question` or `reason`.',
    '`in-review`, `merged`, `closed`: The task has a `result`.',
    '`continued`: The work continues in the task `retriedAs`, or a person has taken the work over.',
    '`cancelled`, `dismissed`: The task was cancelled or dismissed, or a scheduled task found nothing to do.',
    '`newer`: A PC with a newer version has given the task a status that this peer does not know.',
  ]),
  continues: 'The branch that a follow-up adds commits to.',
  parts: 'The parts of a plan that splits the issue into several pull requests.',
  part: 'Set if the task works on the part with this `number` of the issue `parent`.',
  afterParts: 'Set if the task checks whether the merged parts do everything that their issue asks for.',
  order:
    'Set on an internal task that runs no agent, and that scripts can ignore. The task tells other PCs that you have approved, stopped or resumed an issue that is split into parts.',
  'result.verified':
    'True if the tests pass and no check has a new failure. False if a check fails, or waits for another PC: see `awaitedCommands`. Null if the checks prove nothing, for example because there are no tests. The value applies to `commit`: if `pullRequest.head` is another commit, someone has pushed since the test run. A pass does not answer an earlier failure on another PC: see `pullRequest.mergeReason`.',
  author:
    'Set if only the PC `peer` may take the task, to run its test command with the id `command`. The id is 0 if that PC has no such command, and is asked because the change has failed there.',
  isRetest: 'Set on a retry that only runs the tests. An agent starts only if they find a fault in the change.',
  'result.tester': 'The PC that has run the checks, if that is not `worker`.',
  'result.awaitedCommands':
    "Set if the code of `testProblem` is `awaits-author`: the ids of other PCs' test commands that gave no result. That is no failure, but it blocks the merge until those PCs have run them. `details.settings.awaited` has the names.",
  'result.commandsDigest': 'Stands for the configured test commands of the PC that has ended the task.',
  'result.checks': 'About ten checks at most, beginning with those that did not pass. `peer logs` shows all checks.',
  'result.checks.command': 'The command, or the name of the job.',
  'result.checks.result':
    '`passed`, `failed`, `removed`, `fails-on-base`, `not-comparable`, `no-tests`, `not-run`, `ci-only`, `untouched`, or `waiting` for the PC that has configured the command.',
  'result.checks.reason': withList(
    'Why the check did not work on this PC, or why some of its steps were skipped.',
    checkReasons,
  ),
  'result.checks.missingProgram': 'The program that a check which has not run lacks. Only in `details`.',
  'result.checks.tests': 'The number of passing tests, if the output reports it.',
  'result.checks.skipped': 'The number of skipped tests, if any.',
  'result.omittedChecks': 'The number of checks that did not fit into `checks`.',
  'result.details':
    'For display only, and absent on a PC that has missed it. If the result was shortened to fit its size limit, this object has the full form of the fields with the same names, with up to 100 checks.',
  'result.details.notableChanges':
    'The changed files that declare dependencies, are database migrations, or instruct agents: the `first` path and the `count` of each kind. They are recognized by their paths, and block nothing.',
  'result.details.omissions':
    'What the commit lacks, by kind. Like the lists of test files, tests and lint settings, each has the first `names` and the `count` of all.',
  'result.details.settings':
    'Set if the settings of the `pc` that ran the checks may explain the result: the test commands of other PCs that are `awaited`, `borrowed` or `replaced`, or the files that only another PC lends (`unlent`).',
  'result.details.largeFolders': 'The new folders of more than 100 files. They block nothing.',
  'result.details.registryFiles':
    'The files in which the change names a package registry of the PC that made it. They block nothing.',
  'result.details.proofError': 'The first error of the new tests on the old code.',
  'result.failedTests': 'How many tests of one command have failed, and the name of one.',
  'result.oldFailures':
    'Set if the tests also fail on the base commit. `names` has up to ten tests that fail on both commits, and `omittedNames` counts the others. A count or `firstError` is null if the output does not have it.',
  'result.proof': withList('What the new tests do on the old code. Null if the peer cannot tell.', [
    '`fails-without`: The new tests fail, or do not compile.',
    '`passes-without`: The new or edited tests also pass on the old code.',
    '`no-new-tests`: The change does not add or edit any test.',
  ]),
  'result.whyNoProof': 'Why a change with new tests has no `proof`.',
  'result.removedTests': 'How many tests the change removes. Set only if the remaining tests pass.',
  'result.untestedFile':
    'Set if tests have passed, and none of them covers this changed file. There may be more such files.',
  'result.blockedHost': 'A host that the sandbox has blocked during a failed command, unless `testProblem` names one.',
  'result.oldTests':
    'What the tests of the base commit do on a change that edits them. With `fail` or `unknown`, a person must accept a warning before the merge.',
  'result.hasEntryInRelease':
    'Set if the merge puts a new entry of a change log under a released version. A person must accept that warning.',
  'result.hasEmptyDatabase': 'Set if the tests used a database, which always starts empty.',
  'result.incomplete':
    "Set if some work is missing: it was left in a stash, a branch or a worktree, a workflow was withheld, or a second agent's remarks are unanswered. The merge then needs a person's approval.",
  'result.pullRequest.waitsFor': 'What a person must do before the merge, as text.',
  'result.pullRequest.placeInLine':
    'Set if the pull request will be merged without a person. 1 is the next to be merged into its base branch.',
  'result.pullRequest.mergeApproved':
    'Set if a person has approved the merge, and only the mesh has changed the pull request since.',
  'result.pullRequest.merge':
    'What the merge waits for. Each value groups several values of `mergeReason`, whose description lists them.',
  'result.pullRequest.mergeReason': withList(
    'Why the pull request is not merged yet. A wait ends by itself, a blocker must be removed, a warning must be accepted, and an approval must be given. Later versions may add values. The field can be absent while an older PC polls the repository.',
    mergeReasons,
  ),
};
