/** Texts about PCs that cannot reach each other. */
import { sanitizeLine, sanitizeName } from '../../base/console-text.ts';
import { formatTaskKey } from '../../protocol/values/task-key.ts';
import { joinWords } from './cause-text.ts';

const untilConnected = {
  watch: 'may keep working and merging by the previous settings',
  unwatch: 'may keep watching the repository, starting agents and merging',
  remove: 'will accept the old key and any removed PC, and may repeat the work of the other PCs',
};

/** Warns that the named PCs have missed a change, and says what they will keep doing. Empty if there are none. */
export function warnAboutUnreachedPcs(change: keyof typeof untilConnected, names: readonly string[] = []): string[] {
  if (names.length === 0) return [];
  const [has, subject] = names.length === 1 ? ['has', 'that PC'] : ['have', 'those PCs'];
  const pcs = joinWords(names.map(sanitizeName), 'and');
  return [
    `${pcs} cannot be reached, and ${has} not received this change. Until the PCs connect again, ${subject} ${untilConnected[change]}.`,
  ];
}

/** For example, `acme/shop#7 was started on desktop, which cannot be reached from here`. That PC may be asleep. */
export function describeClaim(claim: {
  readonly key: string;
  readonly name: string;
  readonly isRunning: boolean;
}): string {
  const work = sanitizeLine(formatTaskKey(claim.key) ?? 'A prompt');
  const state = claim.isRunning ? 'was started' : 'is waiting for a free slot';
  return `${work} ${state} on ${sanitizeName(claim.name)}, which cannot be reached from here`;
}
