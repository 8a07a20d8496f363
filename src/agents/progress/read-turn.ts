/**
 * Compares the message that ended a turn with the agent's clone. If they disagree, the agent is asked once, about all
 * points together. Its answer never discards work: only a person calls work off.
 */
import type { TextFile } from '../../git/commit/snapshot.ts';
import { type Discrepancy, isOnlyScratchFiles } from '../prompt/discrepancies.ts';
import {
  joinMessages,
  type LastMessage,
  readLastMessage,
  toNothingToDo,
  withoutMarkers,
} from '../prompt/last-message.ts';
import { checkPlan, hasPartSections, withFiles } from '../prompt/parts.ts';
import type { Omissions } from '../publish/omissions.ts';
import type { Answer, At, Facts, Files, Turn, TurnRequest } from './progress.ts';

/** What a turn has left in the clone. */
export interface Clone extends Pick<Omissions, 'strandedWork' | 'ignoredPaths'> {
  readonly files: Files;
  /** New files beside the agent's own commits. They are not published. */
  readonly uncommittedPaths: readonly string[];
  /** New folders with many files, if the agent can be asked about them. They are published. */
  readonly largeFolders: readonly string[];
  /** The files in which the change names a package registry of this PC's settings. */
  readonly registryPaths: readonly string[];
  /** The stranded work of earlier clones that the agent has not brought in or written again. */
  readonly stillLost: Omissions['strandedWork'];
  readonly hasUncommittedChanges: boolean;
  readonly hasEditedDescription: boolean;
  /** Read only if `mayBePlan`. */
  readonly newTextFiles: readonly TextFile[];
}

type Reading = Pick<At<'committed'>, 'answer' | 'summary' | 'lastWords' | 'discrepancies'>;

export function readTurn(progress: At<'turn-ended'>, clone: Clone, facts: Facts): Reading {
  const { turn, answer, summary } = progress;
  const unchanged = { answer, summary, discrepancies: [] };
  if (turn === null) return unchanged;
  const asked = findUnseenMessage(progress.request);
  if (asked === undefined) return readBothMessages(progress, turn, clone, facts);
  // The answer replaces the two messages. If it has only dropped their marker, they stay.
  const replaced = { ...progress, answer: { type: 'done' }, summary: asked.earlierSummary } as const;
  const reading = readBothMessages(replaced, turn, clone, facts);
  const hasLostMarker = reading.answer.type === 'done' && answer.type !== 'done' && !hasChange(clone);
  return hasLostMarker && !turn.isForPerson ? unchanged : reading;
}

const findUnseenMessage = (request: TurnRequest) =>
  request.reason === 'clarify' ? request.discrepancies.find((one) => one.type === 'unseen-message') : undefined;

/**
 * An agent may write its question, plan or explanation beside its last tool call, and end with "see above". It is asked
 * to repeat that message. Until it has, both messages count as one, so people get both if the agent cannot be asked.
 */
function readBothMessages(progress: At<'turn-ended'>, turn: Turn, clone: Clone, facts: Facts): Reading {
  const { messageBeforeLast: text, message } = turn;
  if (text === undefined || !isMoreThanNarration(text, turn, clone))
    return readOneMessage(progress, turn, clone, facts);
  const joined = [text, message ?? []].flat().join('\n\n');
  const isDeclined = markersOf(turn).nothingToDo === 'first' && readLastMessage(text).question === null;
  const whole = { ...turn, message: isDeclined ? toNothingToDo(joined) : joined };
  const reading = readOneMessage({ ...progress, turn: whole }, whole, clone, facts);
  const unseen = { type: 'unseen-message', text, earlierSummary: progress.summary } as const;
  return { ...reading, discrepancies: [unseen, ...reading.discrepancies] };
}

/** Without a change, the agent's words are its whole result, so a longer message may be that result. */
function isMoreThanNarration(text: string, turn: Turn, clone: Clone): boolean {
  if (readLastMessage(text).question !== null && markersOf(turn).question === null) return true;
  return !hasChange(clone) && text.length > (turn.message ?? '').length;
}

const hasChange = ({ files, hasEditedDescription }: Clone): boolean =>
  files.type !== 'unchanged' || hasEditedDescription;

function readOneMessage(progress: At<'turn-ended'>, turn: Turn, clone: Clone, facts: Facts): Reading {
  const { summary } = progress;
  const plan = findPlan(progress, turn, clone, facts);
  if (plan !== null) return { summary, ...readPlan(plan, turn, clone, facts) };
  if (facts.isPlanning) return { answer: { type: 'nothing-to-do' }, summary: turn.message, discrepancies: [] };
  return readMessage(progress, turn, clone);
}

/** The summary has the marker `NOTHING TO DO` only if nothing is to be published. */
function readMessage(progress: At<'turn-ended'>, turn: Turn, clone: Clone): Reading {
  const { request, answer: earlierAnswer } = progress;
  const { message, isForPerson } = turn;
  const { question, nothingToDo } = markersOf(turn);
  const text = nothingToDo === null ? message : withoutMarkers(message ?? '') || null;
  const isClarifying = request.reason === 'clarify';
  const earlier =
    isClarifying && earlierAnswer.type === 'question'
      ? joinMessages(progress.summary, earlierAnswer.message)
      : progress.summary;

  if (question !== null) {
    const whole = (isClarifying ? joinMessages(earlier, text) : text) ?? question;
    const discrepancies: Discrepancy[] = nothingToDo === null ? [] : [{ type: 'contradiction', other: 'question' }];
    return { answer: { type: 'question', question, message: whole }, summary: progress.summary, discrepancies };
  }

  const hasDeclined = nothingToDo !== null || (asksAbout(request, 'late-marker') && !isForPerson);
  if (callsWorkOff(turn) || (hasDeclined && !hasChange(clone))) {
    const summary =
      isClarifying && !isForPerson ? toNothingToDo(joinMessages(earlier, text) ?? '') : joinMessages(earlier, message);
    return { answer: { type: 'nothing-to-do' }, summary, discrepancies: [] };
  }

  const summary = joinMessages(earlier, text, !isForPerson && isOnlyForPeer(request, hasDeclined));
  const lastWords = request.reason === 'repair' ? (readLastMessage(text).summary ?? undefined) : undefined;
  const discrepancies: Discrepancy[] = nothingToDo !== null && isForPerson ? [{ type: 'late-marker' }] : [];
  return { answer: { type: 'done' }, summary, lastWords, discrepancies };
}

/** Reviewers never saw what a repair fixes. They must hear why it was declined, and of files that had to go. */
function isOnlyForPeer(request: TurnRequest, hasDeclined: boolean): boolean {
  if (request.reason === 'clarify') return isOnlyScratchFiles(request.discrepancies);
  return (
    request.reason === 'repair' &&
    !hasDeclined &&
    !['lfs-changes', 'encrypted-changes', 'large-files'].includes(request.problem?.code ?? '')
  );
}

/** Returns the plan that stands after the turn, or null. */
function findPlan(progress: At<'turn-ended'>, turn: Turn, clone: Clone, facts: Facts): string | null {
  const { request, answer } = progress;
  const { plan: marked, question } = markersOf(turn);
  const plan = mayBePlan(progress, facts) ? findNewPlan(turn, clone, facts) : null;
  const isAboutFiles = request.reason === 'clarify' && request.discrepancies.every(({ type }) => type === 'plan-files');
  if (answer.type !== 'plan' || !isAboutFiles || turn.isForPerson) return plan;
  // A valid plan stands if the agent only comments on its files, as in "I have deleted them".
  if (plan === null) return question === null ? answer.text : null;
  const isWhole = marked !== null || hasPartSections(plan) || plan.length >= answer.text.length;
  return isWhole ? plan : `${answer.text}\n\n${plan}`;
}

function findNewPlan(turn: Turn, { files }: Clone, { isPlanning }: Facts): string | null {
  const { message, proposal } = turn;
  const { plan, question, nothingToDo } = markersOf(turn);
  const text = proposal ?? (plan && `${plan.intro}\n\n${plan.text}`.trim());
  // The last message of an agent that was asked for a plan is that plan, whatever the agent has done.
  if (isPlanning) return text ?? (nothingToDo === 'first' && question === null ? null : (message ?? ''));
  if (text === null || question !== null) return null;
  // An agent that has done the work may still call its steps a plan. Without parts, that work is published.
  return hasPartSections(text) || files.type === 'unchanged' ? text : null;
}

/** A person must see all that they approve, so a plan that is invalid or lies partly in files goes back. */
function readPlan(text: string, { message }: Turn, clone: Clone, facts: Facts): Omit<Reading, 'summary'> {
  const { plan, problem, request } = checkPlan(text, facts.mayHaveParts);
  const files = clone.newTextFiles.filter((file) => !plan.includes(file.text));
  const answer: Answer = { type: 'plan', text: plan, shown: withFiles(plan, files), mistake: problem };
  const discrepancies: Discrepancy[] = [];
  if (readLastMessage(message).nothingToDo !== null) discrepancies.push({ type: 'contradiction', other: 'plan' });
  if (request !== null) discrepancies.push({ type: 'invalid-plan', request });
  if (files.length > 0) discrepancies.push({ type: 'plan-files', paths: files.map(({ path }) => path) });
  return { answer, discrepancies };
}

/** An agent may propose a plan only before its work has been checked or repaired. */
export function mayBePlan({ turn, answer, work, repairCount }: At<'turn-ended'>, facts: Facts): boolean {
  const hasPlan =
    answer.type === 'plan' || turn?.proposal !== undefined || readLastMessage(turn?.message ?? null).plan !== null;
  return facts.isPlanning || (facts.mayHaveParts && hasPlan && work === null && repairCount === 0);
}

/** False if the message alone shows that the turn's files will not be published. */
export const mayBePublished = ({ turn }: At<'turn-ended'>, { isPlanning }: Pick<Facts, 'isPlanning'>): boolean =>
  !isPlanning && (turn === null || (markersOf(turn).question === null && !callsWorkOff(turn)));

const markersOf = ({ message, question }: Turn): LastMessage => ({
  ...readLastMessage(message),
  ...(question !== undefined && { question, nothingToDo: null }),
});

const callsWorkOff = ({ message, isForPerson }: Turn): boolean =>
  isForPerson && readLastMessage(message).nothingToDo === 'first';

export const asksAbout = (request: TurnRequest, type: Discrepancy['type']): boolean =>
  request.reason === 'clarify' && request.discrepancies.some((discrepancy) => discrepancy.type === type);
