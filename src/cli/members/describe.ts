import { localTime, nameText } from '../../base/console-text.ts';
import type { MembersJson } from '../../daemon/mesh/routes.ts';
import type { Printed } from '../output/printed.ts';
import { table } from '../output/table.ts';

const states: Readonly<Record<MembersJson['members'][number]['state'], string>> = {
  here: 'this PC',
  on: 'on',
  off: 'off',
  removed: 'removed',
};

export function describeMembers({ mesh, isOpen, members }: MembersJson, columns: number | null): string {
  const rows = members.map((member) => [
    nameText(member.name),
    states[member.state],
    member.peer.slice(-8),
    sinceText(member),
  ]);
  const note = isOpen
    ? ['', 'Whoever has the key of this mesh can join it, until you remove a PC or use `peer remove --codes`.']
    : [];
  return [`the mesh ${nameText(mesh)}`, table(['PC', 'STATE', 'ID', ''], rows, { columns }), ...note].join('\n');
}

/** `added 14:00 by desktop`, or the same without the first word for a PC that is shown as removed. */
function sinceText({ state, by, at }: MembersJson['members'][number]): string {
  if (by === null || at === null) return '';
  return `${state === 'removed' ? '' : 'added '}${localTime(at)} by ${nameText(by)}`;
}

export function describeRemoval({
  removed,
  outdated,
  members,
  unsaved,
  watches = [],
  program = null,
}: Printed['remove']): string {
  const name = removed === null ? null : nameText(removed);
  const others = members.map(
    (one) => nameText(one.name) + (one.by === null ? '' : ` (invited by ${nameText(one.by)})`),
  );
  return [
    name === null
      ? 'the mesh has a new key: earlier join codes open nothing'
      : `removed ${name}: it gets nothing any more, and the mesh has a new key`,
    ...(unsaved === null ? [] : [`this PC could not save that (${unsaved}): when it can, run the command again`]),
    ...outdated.map((one) => `${nameText(one)} has an older version and is out until you update it`),
    others.length === 0
      ? 'no other PC belongs to the mesh now'
      : `these still belong to it: ${others.join(', ')}. If you do not know one of them, remove it too.`,
    ...watches.map(
      (one) => `${name} has set up the watch of ${one}, which goes on: \`peer unwatch --repo ${one}\` ends it`,
    ),
    ...(program === null
      ? []
      : [
          `${name} chose the program that runs here, version ${nameText(program)}: if you do not trust it, install issue-mesh again on each PC, and delete "programs" in its state folder`,
        ]),
    ...(name === null ? [] : ['', `If ${name} is lost or stolen, revoke now what it had:`, ...revocations]),
  ].join('\n');
}

const revocations = [
  '  - its login at GitHub: https://github.com/settings/tokens and https://github.com/settings/applications',
  '  - the login or API key of its agents, at their vendor',
  '  - each key that its config.json names in "passEnv"',
];
