import { formatLocalTime, sanitizeName } from '../../base/console-text.ts';
import type { MembersJson } from '../../peer/control/mesh-schemas.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { formatTable } from '../output/table.ts';

const stateLabels: Readonly<Record<MembersJson['members'][number]['state'], string>> = {
  here: 'this PC',
  on: 'on',
  off: 'off',
  removed: 'removed',
};

/** Formats the output of `peer members`. `isOpen` means that anyone with the mesh key can join. */
export function describeMembers({ mesh, isOpen, members }: MembersJson, columns: number | null): string {
  const rows = members.map((member) => [
    sanitizeName(member.name),
    stateLabels[member.state],
    member.peer.slice(-8),
    formatMembershipChange(member),
  ]);
  const openMeshNotice = isOpen
    ? ['', 'Whoever has the key of this mesh can join it, until you remove a PC or use `peer remove --codes`.']
    : [];
  return [
    `the mesh ${sanitizeName(mesh)}`,
    formatTable(['PC', 'STATE', 'ID', ''], rows, { terminalWidth: columns }),
    ...openMeshNotice,
  ].join('\n');
}

/** Formats when and by whom a PC was added or removed, such as `added 14:00 by desktop`. */
function formatMembershipChange({ state, by, at }: MembersJson['members'][number]): string {
  if (by === null || at === null) return '';
  return `${state === 'removed' ? '' : 'added '}${formatLocalTime(at)} by ${sanitizeName(by)}`;
}

/** Formats the output of `peer remove`. `removalResultSchema` documents the fields. */
export function describeRemoval({
  removed,
  outdated: outdatedPcs,
  members,
  unsaved: saveError,
  watches = [],
  program: rolledOutVersion = null,
}: JsonOutput['remove']): string {
  const name = removed === null ? null : sanitizeName(removed);
  const remainingMembers = members.map(
    (entry) => sanitizeName(entry.name) + (entry.by === null ? '' : ` (invited by ${sanitizeName(entry.by)})`),
  );
  return [
    name === null
      ? 'the mesh has a new key: earlier join codes open nothing'
      : `removed ${name}: it gets nothing any more, and the mesh has a new key`,
    ...(saveError === null ? [] : [`this PC could not save that (${saveError}): when it can, run the command again`]),
    ...outdatedPcs.map((entry) => `${sanitizeName(entry)} has an older version and is out until you update it`),
    remainingMembers.length === 0
      ? 'no other PC belongs to the mesh now'
      : `these still belong to it: ${remainingMembers.join(', ')}. If you do not know one of them, remove it too.`,
    ...watches.map(
      (entry) => `${name} has set up the watch of ${entry}, which goes on: \`peer unwatch --repo ${entry}\` ends it`,
    ),
    ...(rolledOutVersion === null
      ? []
      : [
          `${name} chose the program that runs here, version ${sanitizeName(rolledOutVersion)}: if you do not trust it, install issue-mesh again on each PC, and delete "programs" in its state folder`,
        ]),
    ...(name === null ? [] : ['', `If ${name} is lost or stolen, revoke now what it had:`, ...revocationChecklist]),
  ].join('\n');
}

const revocationChecklist = [
  '  - its login at GitHub: https://github.com/settings/tokens and https://github.com/settings/applications',
  '  - the login or API key of its agents, at their vendor',
  '  - each key that its config.json names in "passEnv"',
];
