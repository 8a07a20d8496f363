/** A person may edit the comment in which the mesh presents a plan. */

import { MeshComments } from '../../../forge/comments.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import { visibleText } from '../../../forge/text/issue-text.ts';
import { onceMarker } from '../../../forge/text/marker.ts';
import { sanitizePlan } from '../../../forge/text/summary.ts';
import type { Comment } from '../../../forge/tracker.ts';
import type { TaskId } from '../../../protocol/values/ids.ts';

export const planIntro = 'has a plan.';
export const planHint =
  'To approve the plan, comment `/peer approve`. To change the plan, comment `/peer` followed by your feedback.';
/** The plan follows this in its comment. */
export const planSeparator = '\n\n---\n\n';

export const noticeMarker = (task: string): string => onceMarker(`notice ${task}`);

const withoutSpaces = (text: string): string => text.replaceAll(/\s/g, '');

/** Returns the plan as it stands in the comment, if that is no longer the agent's `plan`. */
export function findEditedPlan({ body, at, editedAt }: Comment, plan: string): string | null {
  if (editedAt === at) return null;
  // A browser saves CRLF.
  const text = body.replaceAll('\r\n', '\n');
  const [head = '', ...rest] = text.replace(/\n@[\w.-]+\s*$/, '').split(planSeparator);
  // Above the plan, the mesh has written its marker, two sentences, and a list if the plan has parts.
  const added = visibleText(head).replace(`**issue-mesh** ${planIntro}`, '').replace(planHint, '');
  const shown = rest.join(planSeparator);
  const isSame = withoutSpaces(added.replaceAll(/^- .*/gm, '') + shown) === withoutSpaces(sanitizePlan(plan));
  return isSame ? null : `${added.trim()}\n\n${visibleText(shown)}`.trim() || '(The plan was deleted.)';
}

export interface EditedPlan {
  readonly text: string;
  /** False if somebody without write access may have made the edit. */
  readonly isTrusted: boolean;
}

/** @throws ForgeError */
export async function readEditedPlan(
  forge: ForgeRepository,
  issue: number,
  task: TaskId,
  plan: string,
): Promise<EditedPlan | null> {
  const [comment] = await new MeshComments(forge).list(issue, noticeMarker(task));
  const text = comment === undefined ? null : findEditedPlan(comment, plan);
  return text === null ? null : { text, isTrusted: !(await forge.tracker.hasUnseenEditors?.()) };
}
