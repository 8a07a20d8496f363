/** The words for work that waits for another PC to run its test command. A forge may be public, so its texts name no PC. */
import { quoteIfNeeded, sanitizeName } from '../../../base/console-text.ts';
import { inlineCode } from '../../../base/lines.ts';
import { configSetCommand } from '../../../base/user-input/config-command.ts';
import { findCauseRow } from '../../../protocol/check-causes.ts';
import type { SettingsNotes } from '../../../protocol/result-details.ts';
import { joinWords } from '../cause-text.ts';
import { type Audience, onPcText } from './settings-text.ts';

type Awaited = NonNullable<SettingsNotes['awaited']>[number];

const listNames = ({ awaited = [] }: SettingsNotes): readonly string[] => awaited.map(({ from }) => sanitizeName(from));

/** Names the PCs that the work waits for. This PC may have missed the details that have their names. */
export const awaitedPcsText = (notes: SettingsNotes): string => joinWords(listNames(notes), 'and') || 'another PC';

const describeCause = ({ cause }: Awaited): string =>
  findCauseRow(cause?.code)?.wait?.(inlineCode(cause?.subject ?? '', 120)) ??
  'it does not work there, even without the change';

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
  { audience = 'owner', isWatched = false, task = 'TASK' }: { audience?: Audience; isWatched?: boolean; task?: string },
): string {
  const names = audience === 'forge' ? [] : listNames(notes);
  const authors = joinWords(names, 'and') || 'the PC that has this test command';
  const [name] = names.length === 1 ? names : [];
  const retry = inlineCode(`peer retry ${task}`);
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
