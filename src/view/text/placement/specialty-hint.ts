import { findClosestWord } from '../../../base/text/closest-word.ts';
import { configAddCommand } from '../../../base/user-input/config-command.ts';

/** Repositories and PCs may define more. */
const builtInSpecialties = ['backend', 'devops', 'frontend', 'general', 'gpu', 'testing'];

/** Returns the specialties with their probable typing errors corrected, or null if there is none. */
export function correctSpecialties(names: readonly string[], offered: readonly string[]): string | null {
  const corrected = names.map((name) => findClosestWord(name, [...offered, ...builtInSpecialties]) ?? name).join(',');
  return corrected === names.join(',') ? null : corrected;
}

/** Returns the commands with which a PC comes to offer these specialties. `--specialties gpu` would not give it the card. */
export function formatOfferCommands(specialties: readonly string[]): string {
  const named = specialties.filter((name) => name !== 'gpu');
  const start = `\`peer start${named.length > 0 ? ` --specialties ${named.join(',')}` : ''}\``;
  if (!specialties.includes('gpu')) return start;
  // A restart keeps the options, so it cannot add a specialty.
  const orRestart = named.length === 0 ? ' (`peer restart` if it runs already)' : '';
  return `\`${configAddCommand('allowDevices', ['gpu'])}\` and ${start}${orRestart}`;
}

/** No PC learns whether another has `allowDevices`, so the advice covers both cases. */
export const beginStartAdvice = (missing: readonly string[]): string =>
  missing.includes('gpu')
    ? 'If `allowDevices` is set already, `peer doctor` on that PC says why it does not offer its card. Otherwise, start'
    : 'Start';

/** Says what to do about a task that no PC has the specialties for. Its watch may require more than `requires`. */
export function adviseOnSpecialties(id: string, requires: readonly string[], missing: readonly string[]): string {
  const specialties = [...new Set([...requires, ...missing])];
  const cancel = `cancel the task with \`peer cancel ${id}\``;
  const corrected = correctSpecialties(
    specialties,
    requires.filter((name) => !missing.includes(name)),
  );
  return corrected === null
    ? `${beginStartAdvice(missing)} a peer with ${formatOfferCommands(specialties)}, or ${cancel}.`
    : `Did you mean \`--requires ${corrected}\`? If so, ${cancel}, and submit it again.`;
}
