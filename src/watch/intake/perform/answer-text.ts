/** What the mesh writes on the forge about a command that it does not simply carry out. `label` is the watch's label. */
import { oneLine } from '../../../base/lines.ts';
import { sanitizeSummary } from '../../../forge/text/summary.ts';
import { mergeLabelOf, planLabelOf } from '../../../protocol/watching/labels.ts';
import type { Command } from '../../commands/command.ts';
import type { Answer } from '../decide/facts.ts';

/** A `refusal` follows the word "because". A `hint` is whole sentences, about a command that is not wrong. */
type Wording = { readonly refusal: string } | { readonly hint: string };

export function formatAnswer(answer: Answer, { type, source }: Command, label: string): string {
  const wording = wordingOf(answer, label);
  if ('hint' in wording) return wording.hint;
  const name = type === 'plan' ? planLabelOf(label) : type === 'merge' ? mergeLabelOf(label) : label;
  const subject = source === 'label' ? ` for the label \`${name}\`` : '';
  return `**issue-mesh** did not ${type === 'merge' ? 'merge anything' : 'start work'}${subject}, because ${wording.refusal}.`;
}

/** Returns the refusal for the log and for `peer watch`. Null if the answer is only a hint. */
export function formatRefusalReason(answer: Answer, label: string): string | null {
  // The JSON of `peer watch` has released these sentences, so they differ from the comments.
  if (answer.type === 'parent-stopped') return `its parent issue is stopped: comment \`/peer\` on #${answer.parent}`;
  if (answer.type === 'pull-expired')
    return `#${answer.pull} is open, but too old to be followed: ask for changes there`;
  if (answer.type === 'pull-ended') return `#${answer.pull} was ${answer.state} before: ask for more on an issue`;
  if (answer.type === 'problem') return answer.problem;
  const wording = wordingOf(answer, label);
  return 'hint' in wording ? null : wording.refusal;
}

function wordingOf(answer: Answer, label: string): Wording {
  const newPlan = `comment \`/peer stop\`, and then remove the label \`${planLabelOf(label)}\` and add it again`;
  switch (answer.type) {
    case 'unclear':
      return {
        hint: '**issue-mesh** did not treat this as a command. To give a command, start a paragraph with `/peer`, without backticks or other formatting.',
      };
    case 'workflows-flag':
      return {
        hint: `**issue-mesh** cannot take that permission from a comment, because a changed workflow runs with this repository’s secrets. On one of the mesh’s PCs, run \`peer retry ${answer.issue} --allow-workflows\`.`,
      };
    case 'unknown-option':
      return {
        hint: `**issue-mesh** started nothing, because the only option in a comment is \`--model NAME\`, directly after \`/peer\` or \`/peer retry\`. For other options, run \`peer retry ${answer.issue}\` on one of the mesh’s PCs.`,
      };
    case 'model-unchanged':
      return {
        hint: `**issue-mesh** did not change the model, because ${sanitizeSummary(oneLine(answer.problem, 1_000))}. Later follow-ups on the pull request will use the model that you chose.`,
      };
    case 'misspelt':
      return {
        hint: `**issue-mesh** does not know this command. If you meant \`/peer ${answer.command}\`, post that in a new comment.`,
      };
    case 'below-mail':
      return {
        hint: '**issue-mesh** ignored the `/peer` line, because it may be a part of an earlier e-mail that this comment contains. To give the command, post it in a new comment.',
      };
    case 'missed':
      return {
        hint: 'The task ended before the agent received this comment. To have an agent act on it, post the comment again.',
      };
    case 'missed-correction':
      return {
        hint: 'The task ended before the agent received this comment. To have an agent act on it, post it again with `/peer` at its start.',
      };
    case 'question-expired':
      return {
        hint: '**issue-mesh** no longer waits for an answer, because the agent’s question is too old. To continue the work, comment `/peer`. The agent then reads the question and the comments since.',
      };
    case 'at-work':
      return {
        hint: '**issue-mesh** already has a task for this issue. To guide the agent, comment `/peer` followed by your instructions.',
      };
    case 'pull-is-open':
      return {
        hint: `Pull request #${answer.pull} is already open, and the work continues there. To request a change, comment \`/peer\` followed by your instructions.`,
      };
    case 'words-for-parts':
      return {
        hint: `**issue-mesh** passes this comment to the agents of all unfinished parts, and to the last agent, which builds whatever the parts missed. The comment does not add a part to the plan. To get a new plan, ${newPlan}.`,
      };
    case 'no-plan':
      return { refusal: 'no plan is waiting for approval' };
    case 'merge-on-issue':
      return {
        refusal: `this is an issue. Comment \`/peer merge\` on ${answer.pull === null ? 'the pull request' : `pull request #${answer.pull}`} instead`,
      };
    case 'merge-fork':
      return { refusal: 'this pull request comes from a fork. Merge the pull request yourself' };
    case 'merge-label-misplaced':
      return {
        refusal:
          'that label works only on a pull request that a bot has opened. To merge another pull request, comment `/peer merge` on it. On Gitea, an account is a bot only after `peer watch --allow-bot`',
      };
    case 'merge-label-of-other-bot':
      return {
        refusal: 'a bot may add that label only to its own pull requests. Remove the label, and add it yourself',
      };
    case 'merge-own-checks':
      return { refusal: 'this pull request changes the checks that issue-mesh runs. Merge the pull request yourself' };
    case 'was-closed':
      return { refusal: 'the issue was closed at that time. To start now, comment `/peer`' };
    case 'label-removed':
      return { refusal: 'someone has since removed the label. To start now, comment `/peer`' };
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
      return { refusal: `work on the parent issue was stopped. To continue, comment \`/peer\` on #${answer.parent}` };
    case 'pull-expired':
      return {
        refusal: `it no longer follows the open pull request #${answer.pull}. To request changes, comment \`/peer\` on #${answer.pull}`,
      };
    case 'pull-ended':
      return { refusal: `#${answer.pull} was already ${answer.state}. To request more changes, use an open issue` };
    case 'problem':
      return { refusal: sanitizeSummary(oneLine(answer.problem, 1_000)) };
  }
}
