import { limitList } from '../../base/console-text.ts';
import { joinWords } from './cause-text.ts';

/** A setting that has been edited since the peer started, and does not apply yet. */
export interface PendingSetting {
  /** A setting of config.json, or `specialist`. */
  readonly setting: string;
  /** The name of a specialist. */
  readonly subject: string | null;
  /** The option of `peer start` that overrides the setting, also after `peer restart`. */
  readonly flag: string | null;
  /** The command that applies the edit. */
  readonly command: string;
}

const maxNamedSpecialists = 5;

/** A new start applies all that a restart does, so one command is enough. */
export function pendingSettingsText(pending: readonly PendingSetting[]): string {
  const specialists = pending.flatMap(({ subject }) => (subject === null ? [] : `the specialist ${subject}`));
  const names = pending.flatMap(({ setting, subject }) => (subject === null ? setting : []));
  const flags = [...new Set(pending.flatMap(({ flag }) => flag ?? []))];
  const command = pending.find((one) => one.command !== 'peer restart')?.command ?? 'peer restart';
  const [changes, them] = pending.length === 1 ? ['change does', 'it'] : ['changes do', 'them'];
  const subject = joinWords([...names, ...limitList(specialists, maxNamedSpecialists)], 'and');
  const reason = flags.length === 0 ? '' : ` The peer was started with ${joinWords(flags, 'and')}.`;
  return `You have changed ${subject} on this PC, but the ${changes} not apply yet.${reason} To apply ${them}, run \`${command}\`.`;
}
