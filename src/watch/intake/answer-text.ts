/** What the mesh writes on the forge about a command that it does not simply carry out. `label` is the watch's label. */
import { oneLine } from '../../base/lines.ts';
import { sanitizeSummary } from '../../forge/text/summary.ts';
import { planLabelOf } from '../../protocol/watch.ts';
import type { Command } from '../commands/command.ts';
import type { Answer } from './decide/facts.ts';

/** A `refusal` follows the word "because". A `hint` is whole sentences, about a command that is not wrong. */
type Wording = { readonly refusal: string } | { readonly hint: string };

export function formatAnswer(answer: Answer, { type, source }: Command, label: string): string {
  const wording = wordingOf(answer, label);
  if ('hint' in wording) return wording.hint;
  const subject = source === 'label' ? ` for the label \`${type === 'plan' ? planLabelOf(label) : label}\`` : '';
  return `**issue-mesh** has ${type === 'merge' ? 'merged' : 'started'} nothing${subject}, because ${wording.refusal}.`;
}

/** Returns the refusal for the log and for `peer watch`. Null if the answer is only a hint. */
export function formatRefusalReason(answer: Answer, label: string): string | null {
  const wording = wordingOf(answer, label);
  return 'hint' in wording ? null : answer.type === 'problem' ? answer.problem : wording.refusal;
}

function wordingOf(answer: Answer, label: string): Wording {
  const newPlan = `comment \`/peer stop\`, and then remove the label \`${planLabelOf(label)}\` and add it again`;
  switch (answer.type) {
    case 'unclear':
      return {
        hint: '**issue-mesh** has changed nothing. To give it a command, begin a paragraph with `/peer`, without backticks or other formatting.',
      };
    case 'missed':
      return { hint: 'the task ended before its agent got this comment. To continue with it, write it again.' };
    case 'at-work':
      return {
        hint: '**issue-mesh** already has a task for this issue. To tell its agent something, write `/peer` and your instructions.',
      };
    case 'pull-is-open':
      return {
        hint: `#${answer.pull} is open already, and the work continues there. To change it, write \`/peer\` and what to do.`,
      };
    case 'words-for-parts':
      return {
        hint: `**issue-mesh** gives this comment to the agents of all unfinished parts, and to the last agent, which builds what the parts have missed. The comment adds no part to the plan. To get a new plan, ${newPlan}.`,
      };
    case 'no-plan':
      return { refusal: 'no plan waits for an approval' };
    case 'merge-on-issue':
      return {
        refusal: `this is an issue. Write \`/peer merge\` on the pull request itself${answer.pull === null ? '' : `: #${answer.pull}`}`,
      };
    case 'merge-fork':
      return { refusal: 'this pull request comes from a fork. Merge this one yourself' };
    case 'merge-own-checks':
      return { refusal: 'it never merges a change to its own checks. Merge this one yourself' };
    case 'was-closed':
      return { refusal: 'the issue was closed at that time. To start now, comment `/peer`' };
    case 'label-removed':
      return { refusal: 'somebody has removed the label again. To start now, comment `/peer`' };
    case 'parts-run':
      return { refusal: `the parts of the approved plan are being built. To get a new plan, ${newPlan}` };
    case 'plan-beside-pull':
      return {
        refusal: `#${answer.pull} is still open. To get a new plan, close #${answer.pull}, and then remove the label and add it again`,
      };
    case 'plan-on-part':
      return {
        refusal: `this issue is a part of an approved plan. To get a new plan, go to #${answer.parent}, ${newPlan}`,
      };
    case 'parent-stopped':
      return { refusal: `its parent issue is stopped: comment \`/peer\` on #${answer.parent}` };
    case 'pull-expired':
      return { refusal: `#${answer.pull} is open, but too old to be followed: ask for changes there` };
    case 'pull-ended':
      return { refusal: `#${answer.pull} was ${answer.state} before: ask for more on an issue` };
    case 'problem':
      return { refusal: sanitizeSummary(oneLine(answer.problem, 1_000)) };
  }
}
