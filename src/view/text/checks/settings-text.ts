/** Explains a result by the settings that differ between PCs. A forge may be public, so its texts name no PC. */
import { pluralize } from '../../../base/console-text.ts';
import { inlineCode } from '../../../base/lines.ts';
import { configSetCommand } from '../../../base/user-input/config-command.ts';
import type { CheckRow } from '../../../protocol/checks.ts';
import type { SettingsNotes } from '../../../protocol/result-details.ts';
import { joinWords } from '../cause-text.ts';

export type Audience = 'owner' | 'forge';

/** Says where the checks have run. `pc` is absent in a command that has run them itself. */
export function onPcText(pc: string | undefined, audience: Audience = 'owner'): string {
  if (audience === 'forge') return ' on the PC that ran the checks';
  return pc === undefined ? '' : ` on ${pc}`;
}

const otherPcText = (name: string, audience: Audience): string => (audience === 'forge' ? 'another PC' : name);

/** Says whose test command has been borrowed, and how the PC can get one of its own. */
export function borrowedCommandText(
  { pc, borrowed }: SettingsNotes,
  repository: string,
  audience: Audience = 'owner',
): string | null {
  if (borrowed === undefined) return null;
  const { command, from, hasPassed } = borrowed;
  const fact = `${inlineCode(command, 200)}, the test command of ${otherPcText(from, audience)},`;
  // A shortened or masked command must not be copied.
  const isWhole = hasPassed && !/…|\*{3}/.test(command);
  const fix = `run ${inlineCode(configSetCommand('verify', isWhole ? command : 'COMMAND', { repository }), 1_000)}`;
  return hasPassed
    ? `${fact} passes. To test with only that command, ${fix}${onPcText(pc, audience)}`
    : `${fact} gives no result. To test with another command, ${fix}${onPcText(pc, audience)}`;
}

export function unlentFilesText(
  { pc, unlent }: SettingsNotes,
  checks: readonly CheckRow[] = [],
  audience: Audience = 'owner',
): string | null {
  if (unlent === undefined) return null;
  const paths = unlent.paths.map((path) => inlineCode(path));
  const skips = checks.flatMap(({ command, skipped }) =>
    skipped ? ` ${inlineCode(command)} skipped ${pluralize(skipped, 'test')}.` : [],
  );
  const [where, lender] = [audience === 'forge' ? '' : onPcText(pc), otherPcText(unlent.from, audience)];
  return `The checks ran${where} without ${joinWords(paths, 'and')}, which ${lender} lends.${skips.join('')}`;
}
