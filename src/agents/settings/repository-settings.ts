import { type BorrowedCommand, type ProjectSettings, testCommandIdOf } from '../../project/settings.ts';
import type { RepositoryNames } from '../../protocol/watching/repository-names.ts';
import type { AttemptSettings } from './attempt-settings.ts';
import { settingFor } from './lookup.ts';

/**
 * Decides which of this PC's settings apply to a repository, and what this PC borrows from the others. Attempts,
 * `peer config` and `peer doctor` all ask this pure function. `taskCommand` is the task's own test command, which wins
 * over every setting.
 */
export function resolveRepositorySettings(
  names: RepositoryNames,
  { setup, verify, otherPcs }: Pick<AttemptSettings, 'setup' | 'verify' | 'otherPcs'>,
  taskCommand: string | null = null,
): ProjectSettings {
  const ownCommand = taskCommand ?? settingFor(names, verify.commands);
  const lend = settingFor(names, setup.lend) ?? {};
  const unlentFiles = otherPcs.flatMap(({ settings, name: pc }) =>
    (settingFor(names, settings.lend) ?? []).filter((path) => !Object.hasOwn(lend, path)).map((path) => ({ path, pc })),
  );
  const commands = listOtherCommands(names, otherPcs).map(
    (one): BorrowedCommand => (unlentFiles.some(({ pc }) => pc === one.pc) ? { ...one, lacksLentFile: true } : one),
  );
  const otherCommands = distinctBy(commands, ({ command }) => command);
  const isReplaced = ({ command }: BorrowedCommand): boolean =>
    ownCommand === false || (ownCommand !== null && testCommandIdOf(ownCommand) !== testCommandIdOf(command));
  const replacedCommands = taskCommand === null ? otherCommands.filter(isReplaced) : [];
  return {
    setup: settingFor(names, setup.commands),
    verify: ownCommand,
    borrowedCommands: ownCommand === null ? otherCommands : [],
    ...(replacedCommands.length > 0 && { replacedCommands }),
    lend,
    unlentFiles: distinctBy(unlentFiles, ({ path }) => path),
    setupNetwork: setup.network,
  };
}

/** Returns the test commands that the other PCs have for the repository, also if several PCs have the same one. */
export const listOtherCommands = (
  names: RepositoryNames,
  otherPcs: AttemptSettings['otherPcs'],
): readonly BorrowedCommand[] =>
  otherPcs.flatMap(({ settings, name: pc, peer }) => {
    const command = settingFor(names, settings.verify);
    return typeof command === 'string' ? [{ command, pc, peer }] : [];
  });

const distinctBy = <Item>(items: readonly Item[], keyOf: (item: Item) => string): readonly Item[] =>
  [...Map.groupBy(items, keyOf).values()].flatMap((group) => group.slice(0, 1));
