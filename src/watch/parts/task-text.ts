/** What the agent of a part, and the last agent, read as their issue. */
import { clip } from '../../base/lines.ts';
import { nullIfNotFound } from '../../forge/errors.ts';
import { visibleText, visibleTitle } from '../../forge/text/issue-text.ts';
import type { Comment, Issue } from '../../forge/tracker.ts';
import type { PartState } from '../../protocol/parts/status.ts';
import type { Trigger } from '../../protocol/task/source.ts';
import type { Note } from '../../protocol/values/attempt/notes.ts';
import { wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import { hasInstructions, parseMessage, parsePeerCommand } from '../commands/syntax/grammar.ts';
import { shortenTexts } from '../conversation/fit.ts';
import type { Decision } from './decide.ts';
import type { PreparedTask } from './parts-tasks.ts';
import { listWritersComments, type ReadDeps, type ReadFamily, type ReadPart } from './read-family.ts';

const maxDescriptionLength = 2_500;
/** The plan and the part are never cut for the parent's text, which gets what is left, but at least this much. */
const minParentBytes = 8_000;

/** What a person has told all agents. The key is not that of a comment, which would make each agent reply. */
export function listWords({ said, entries }: ReadFamily): readonly Note[] {
  const fromComments = said.flatMap(({ id, by, at, body }) => {
    const command = parsePeerCommand(body, () => false);
    const { approves, text } = parseMessage(body);
    const isForAgents = command !== null && hasInstructions(command, body) && !approves && text !== '';
    return isForAgents ? { key: `parent-${id}`, by: by?.login ?? null, at, text } : [];
  });
  const fromOrders = entries.flatMap(({ key, at, words }) => (words ? { key, by: null, at, text: words } : []));
  return [...fromComments, ...fromOrders].sort((a, b) => a.at - b.at);
}

export const headingOf = (issue: number, { by, at }: Pick<Note, 'by' | 'at'>): string =>
  `--- Said on #${issue}${by === null ? '' : ` by ${by}`}, ${new Date(at).toISOString().slice(0, 19).replace('T', ' ')} UTC ---`;

/** Prepares the task of a part, or of the last agent if `part` is null. @throws ForgeError */
export async function prepareTask(
  deps: ReadDeps,
  family: ReadFamily,
  decision: Decision,
  issue: Issue,
  part: ReadPart | null,
): Promise<{ readonly task: PreparedTask; readonly trigger: Trigger }> {
  const { record, number: parent } = family;
  const [comments, outcomes, branch] = await Promise.all([
    listCommentsOn(deps, part === null ? family.parts.flatMap(({ found }) => found ?? []) : [issue]),
    Promise.all(family.parts.map((other) => describeOutcome(deps, other, decision))),
    deps.forge.host.findAlternativeBranch?.(issue.number),
  ]);
  const words = listWords(family);
  const said = [
    ...(record.words === '' ? [] : [`--- Said with the approval ---\n${record.words}`]),
    ...words.map((note) => `${headingOf(parent, note)}\n${note.text}`),
    ...comments.flatMap((comment) => formatComment(comment) ?? []),
  ];
  const plan = `--- The approved plan of #${parent} ---\n${record.plan}`;
  const rest = [plan, ...outcomes.filter((text) => text !== null)];
  const parentHeading = `--- Issue #${parent}: ${record.title} ---`;
  const text =
    part === null
      ? joinToFit([], record.text, [lastText, ...said, ...rest])
      : joinToFit([part.text, ...said, introOf(part, family)], `${parentHeading}\n${record.text}`, rest);
  const { repository, number, url, author, labels, state } = issue;
  const snapshot = {
    repository,
    number,
    url,
    state,
    key: issueKey(repository, number),
    title: part === null ? record.title : visibleTitle(part.title, Limits.title),
    text,
    author: author ?? 'ghost',
    labels: labels.map((label) => clip(label, Limits.label)),
    truncated: false,
    strangers: 0,
    ...(branch && { branch }),
  };
  const role = part === null ? { afterParts: true as const } : { part: { parent, number: part.number } };
  // The task counts as requested when the last of all this was said, so none of it starts work again.
  const at = wallMs(Math.max(record.at, ...[...family.entries, ...words, ...comments].map((one) => one.at)));
  return {
    task: { issue: snapshot, role, specialties: part?.specialties ?? [], ownText: (part ?? record).text },
    trigger: { event: 'comment', by: record.asker ?? 'ghost', at },
  };
}

async function listCommentsOn(deps: ReadDeps, issues: readonly Issue[]): Promise<readonly Comment[]> {
  const commented = issues.filter(({ commentCount }) => commentCount !== 0);
  return (await Promise.all(commented.map(({ number }) => listWritersComments(deps, number)))).flat();
}

const introOf = ({ number }: ReadPart, family: ReadFamily): string =>
  `--- That is part ${number} of ${family.parts.length} of issue #${family.number}. Other agents build the other parts. What follows is context ---`;

const lastText = '--- This issue was built in parts, which are over. Only what they have missed is left to do ---';

function formatComment({ issue, by, at, body }: Comment): string | null {
  const command = parsePeerCommand(body, () => false);
  if (command !== null && !hasInstructions(command, body)) return null;
  return `${headingOf(issue, { by: by?.login ?? null, at })}\n${parseMessage(body).text}`;
}

function joinToFit(before: readonly string[], parentText: string, after: readonly string[]): string {
  const room = Math.max(minParentBytes, Limits.prompt - 100 - Buffer.byteLength([...before, ...after].join('\n\n')));
  const sections = [...before, ...shortenTexts([parentText], room), ...after];
  return shortenTexts(
    sections.flatMap((section) => section.trimEnd() || []),
    Limits.prompt,
  ).join('\n\n');
}

async function describeOutcome(deps: ReadDeps, { number }: ReadPart, decision: Decision): Promise<string | null> {
  const state: PartState | undefined = decision.states[number - 1];
  const { pull: pullNumber, commit } = decision.progress.parts[number - 1] ?? {};
  if (state === 'skipped') return `--- Part ${number} was given up or finished by hand. Leave it out ---`;
  if (state === 'done' && commit) return `--- Part ${number} was done by a person, in commit ${commit.slice(0, 7)} ---`;
  if (state !== 'done' || pullNumber === undefined) return null;
  const pull = await nullIfNotFound(deps.forge.reviews.fetchPull(pullNumber));
  const heading = `--- Part ${number} is merged, as #${pullNumber}`;
  // A stranger can edit their description after the merge.
  if (pull === null || !(await deps.isTrusted(pull.author))) return `${heading} ---`;
  const description = clip(visibleText(findAgentText(pull.body)), maxDescriptionLength);
  return `${heading}: ${visibleTitle(pull.title, 200)} ---\n${description}`;
}

/** Leaves out what the mesh has written around the agent's words. */
const findAgentText = (body: string): string =>
  /^<!-- issue-mesh:text \w+ -->(.*?)^<!-- issue-mesh:text-end /ms.exec(body)?.[1] ?? body;
