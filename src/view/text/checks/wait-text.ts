/** The words for work that waits for another PC to run its test command. A forge may be public, so its texts name no PC. */

import { quoteIfNeeded, sanitizeName } from '../../../base/console-text.ts';
import { inlineCode } from '../../../base/lines.ts';
import { configSetCommand } from '../../../base/user-input/config-command.ts';
import { findCauseRow } from '../../../protocol/check-causes.ts';
import type { SettingsNotes } from '../../../protocol/result-details.ts';
import { maxVainTries, type Objection } from '../../concerns/objections.ts';
import { shownResultOf } from '../../report/shown-result.ts';
import { joinWords } from '../cause-text.ts';
import { type Audience, onPcText } from './settings-text.ts';

type Awaited = NonNullable<SettingsNotes['awaited']>[number];

const listNames = ({ awaited = [] }: SettingsNotes): readonly string[] => awaited.map(({ from }) => sanitizeName(from));

/** Names the PCs that the work waits for. This PC may have missed the details that have their names. */
export const awaitedPcsText = (notes: SettingsNotes): string => joinWords(listNames(notes), 'and') || 'another PC';

const describeCause = ({ cause }: Awaited): string =>
  findCauseRow(cause?.code)?.wait?.(inlineCode(cause?.subject ?? '', 120)) ??
  'it does not work there, even without the change';

function nameOf(objection: Objection): string {
  const { electors } = objection.step;
  const { pc, awaited = [] } = shownResultOf(objection.step)?.settings ?? {};
  // The result of an older release does not name its PC.
  const name =
    objection.type === 'rejection'
      ? (pc ?? electors.find(({ peer }) => peer === objection.peer)?.name)
      : awaited.find(({ id }) => id === objection.command)?.from;
  return name === undefined ? 'another PC' : sanitizeName(name);
}

export const objectingPcsText = (objections: readonly Objection[]): string =>
  joinWords([...new Set(objections.map(nameOf))], 'and');

/** Says in a few words why a head that passes elsewhere is not verified. */
export function objectionsText(objections: readonly Objection[]): string {
  const rejections = objections.filter(({ type }) => type === 'rejection');
  return rejections.length > 0
    ? `failed on ${objectingPcsText(rejections)}, and has not passed there since`
    : `the test command of ${objectingPcsText(objections)} has given no result`;
}

/** Says what a person can do about a head that other PCs would let merge. */
export function objectionAdviceText(objections: readonly Objection[], task: string, isWatched: boolean): string {
  const pcs = objectingPcsText(objections);
  const retry = inlineCode(`peer retry ${task}`);
  const isWait = objections.some(({ type }) => type === 'wait');
  const gone = `If that PC${isWait ? ' or its test command' : ''} is gone, or to merge without that result`;
  const accept = isWatched
    ? `${gone}, run ${inlineCode(`peer merge ${task}`)}, which asks you to accept a warning.`
    : `${gone}, merge the change yourself.`;
  if (objections.some(({ vainTries }) => vainTries >= maxVainTries))
    return `The checks have given no result on ${pcs} in ${maxVainTries} tries. Fix the cause there, and run ${retry}. ${accept}`;
  const next = isWatched ? 'The mesh then tests the change there' : `Then run ${retry}`;
  return `If ${pcs} is off or paused, switch it on or resume it. ${next}. ${accept}`;
}

/** Says for each awaited command why the PC that ran the checks has no result. */
export const listWaitCauses = ({ pc, awaited = [] }: SettingsNotes, audience: Audience = 'owner'): readonly string[] =>
  awaited.map((one) => {
    const author = audience === 'forge' ? 'another PC' : sanitizeName(one.from);
    const command = `${inlineCode(one.command, 200)}, the test command of ${author},`;
    return `${command} gave no result${onPcText(pc, audience)}, because ${describeCause(one)}.`;
  });

/** An own `verify` comes last, because it replaces the command that the work waits for. */
export function waitAdviceText(
  notes: SettingsNotes,
  repository: string,
  { audience = 'owner', isWatched = false, task }: { audience?: Audience; isWatched?: boolean; task?: string },
): string {
  const names = audience === 'forge' ? [] : listNames(notes);
  const authors = joinWords(names, 'and') || 'the PC that has this test command';
  const [name] = names.length === 1 ? names : [];
  const retry = task === undefined ? '`peer retry` for this task' : inlineCode(`peer retry ${task}`);
  const remove = inlineCode(`peer remove ${name === undefined ? 'NAME' : quoteIfNeeded(name)}`);
  const ownCommand = inlineCode(configSetCommand('verify', 'COMMAND', { repository }), 1_000);
  return [
    `Switch on or resume ${authors}.`,
    isWatched
      ? 'The mesh then tests the change there.'
      : `The mesh then tests the change there if it watches the repository. Otherwise, run ${retry}.`,
    `If the command is wrong, correct \`verify\` there. If that PC is retired, run ${remove}.`,
    `As a last resort, ${ownCommand}${onPcText(notes.pc, audience)} replaces the command, and may let bugs through.`,
  ].join(' ');
}
