/** The question that an agent gets if its last message and its workspace disagree. */
import { z } from 'zod';
import { limitList } from '../../base/console-text.ts';
import { clip } from '../../base/lines.ts';
import { maxNewFolderFiles } from '../../git/commit/checks/large-folders.ts';
import { describeStrandedWork, strandedPathsSchema } from '../../git/commit/stranded-work.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { answerPrefix, planPrefix, questionPrefix } from './last-message.ts';
import { formatPaths } from './rules.ts';

const texts = z.array(z.string()).readonly();

export const discrepancySchema = z.discriminatedUnion('type', [
  /** The message has `NOTHING TO DO`, and also a question or a plan. */
  z.object({ type: z.literal('contradiction'), other: z.enum(['question', 'plan']) }),
  /** The message has `NOTHING TO DO` below its first line, and there is a change. */
  z.object({ type: z.literal('late-marker') }),
  /**
   * `text` is the message before the last, which people do not see. `earlierSummary` is the summary without that turn,
   * because the agent's answer replaces both messages.
   */
  z.object({ type: z.literal('unseen-message'), text: z.string(), earlierSummary: z.string().nullable() }),
  z.object({ type: z.literal('uncommitted-files'), paths: texts }),
  z.object({ type: z.literal('stranded-work'), places: z.array(strandedPathsSchema).readonly() }),
  z.object({ type: z.literal('ignored-files'), paths: texts }),
  z.object({ type: z.literal('large-folders'), paths: texts }),
  z.object({ type: z.literal('own-registry'), paths: texts }),
  z.object({ type: z.literal('open-items'), items: texts }),
  /** New text files beside a plan. */
  z.object({ type: z.literal('plan-files'), paths: texts }),
  /** `request` asks to shorten the plan, or to correct its parts. */
  z.object({ type: z.literal('invalid-plan'), request: z.string() }),
]);
export type Discrepancy = z.infer<typeof discrepancySchema>;

const topics: Readonly<Record<Discrepancy['type'], string>> = {
  contradiction: 'markers that contradict each other',
  'late-marker': 'its change, because its message also says that there is nothing to do',
  'unseen-message': 'what it has written before its last message',
  'uncommitted-files': 'files that it has not committed',
  'stranded-work': 'work in a stash, a branch, a worktree or a submodule',
  'ignored-files': 'new files that git ignores',
  'large-folders': 'new folders with many files',
  'own-registry': "the address of this PC's package registry in its change",
  'open-items': 'commands or steps that it has not finished',
  'plan-files': 'files that it has written beside its plan',
  'invalid-plan': 'mistakes in its plan',
};

/** For the log, after "asking the agent about". */
export const describeDiscrepancies = (discrepancies: readonly Discrepancy[]): string =>
  discrepancies.map(({ type }) => topics[type]).join(', and about ');

const stashAdvice =
  'If they belong to your change, bring them into the current branch of your clone, and commit them. Remove each place that you no longer need, with `git stash drop`, `git worktree remove` or `git branch -D`. People are told about the changes that stay there.';
const submoduleAdvice =
  'A submodule is another repository, so changes inside it cannot be published from here. If the task needs them, leave them, and say what a person must change there. Otherwise undo them. People are told about the changes that stay.';

const planEnding = `Write your whole plan again, and begin with \`${planPrefix}\`.`;
const summaryEnding = 'People get your earlier message too, so say only what is new.';
const wholeEnding = `Your answer replaces that message and your last one, so say all that the person needs. If a question is still open, end with a line that starts with \`${questionPrefix}\`. Keep any other marker that still applies.`;

/** No line of the prompt starts with a marker, because a program may echo its input. */
export function buildDiscrepancyPrompt(discrepancies: readonly Discrepancy[], subject: 'plan' | 'summary'): string {
  return `${[...discrepancies.map(formatDiscrepancy), chooseEnding(discrepancies, subject) ?? []].flat().join('\n\n')}\n`;
}

function chooseEnding(discrepancies: readonly Discrepancy[], subject: 'plan' | 'summary'): string | null {
  if (subject === 'plan') return planEnding;
  if (discrepancies.some(({ type }) => type === 'unseen-message')) return wholeEnding;
  return isOnlyScratchFiles(discrepancies) ? null : summaryEnding;
}

/** If so, the agent's answer is only for the peer. */
export const isOnlyScratchFiles = (discrepancies: readonly Discrepancy[]): boolean =>
  discrepancies.every(({ type }) => ['uncommitted-files', 'large-folders', 'own-registry'].includes(type));

function formatDiscrepancy(discrepancy: Discrepancy): string {
  switch (discrepancy.type) {
    case 'contradiction':
      return discrepancy.other === 'plan'
        ? `Your last message is a plan, but it also says \`${answerPrefix}\`. If the task needs no work at all, ignore the rest of this message, and begin your answer with that marker. Otherwise leave the marker out.`
        : `Your last message has both \`${questionPrefix}\` and \`${answerPrefix}\`, which contradict each other. If you cannot go on without a person, ask your question again, with its marker. If the task needs no work at all, undo any changes, and begin your answer with \`${answerPrefix}\`. If the work is done, use no marker.`;
    case 'late-marker':
      return `A line of your last message says \`${answerPrefix}\`, but you have made a change. The change will be published. If none of it is wanted, undo it now, including your commits.`;
    // An agent that has lost its session cannot repeat the message without the quote.
    case 'unseen-message':
      return `The person sees only your last message, and not this one from just before it:\n\n${clip(discrepancy.text, 2 * Limits.plan).replaceAll(/^/gm, '> ')}`;
    case 'uncommitted-files':
      return `These new files are not in your commit: ${formatPaths(discrepancy.paths)}. Commit those that belong to your change, and remove the others. What is left is not published.`;
    case 'stranded-work':
      return [
        'Your clone lacks the changes in these places, so they would not be published:',
        ...limitList(discrepancy.places.map(describeStrandedWork), 20).map((place) => `- ${place}`),
        ...new Set(discrepancy.places.map(({ isSubmodule }) => (isSubmodule ? submoduleAdvice : stashAdvice))),
      ].join('\n');
    case 'ignored-files':
      return `You have created these files, but git ignores them, so they would not be published: ${formatPaths(discrepancy.paths)}. If one belongs to your change, narrow the rule that ignores it or use \`git add --force\`, and commit it. Write it again if an interruption has lost it. Remove the others. People are told the names of those that stay.`;
    case 'large-folders':
      return `Each of these new folders has more than ${maxNewFolderFiles} files, and all would be published: ${formatPaths(discrepancy.paths)}. Keep the files that belong to your change. Delete those that a tool has left, such as caches, downloaded packages and reports, and commit. People are told about the large folders that stay.`;
    case 'own-registry':
      return `Your change writes the address of this PC's own package registry into ${formatPaths(discrepancy.paths)}. Others may not reach it. Unless the task needs that registry, remove it from the project's settings, and edit the addresses in lock files so that they name the project's usual registry, with the same versions and checksums. Then commit. People are told about the files that still name it.`;
    case 'open-items':
      return [
        'Your turn ended while these were not finished. Running commands have been stopped, perhaps half-way:',
        ...limitList(discrepancy.items, 20).map((item) => `- ${item}`),
        'Look at the files, finish what the task needs, and wait for each command to end. Then commit your work, and give your final answer. People are told what stays unfinished.',
      ].join('\n');
    case 'plan-files':
      return `You have written ${formatPaths(discrepancy.paths)}. The person sees only your last message, and all files are thrown away. Put what the person needs from those files into your plan, and delete the files.`;
    case 'invalid-plan':
      return discrepancy.request;
  }
}
