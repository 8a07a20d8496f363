import { quoteIfNeeded } from '../console-text.ts';

/** Returns the command that sets a setting, for people to copy. */
export function configSetCommand(
  setting: string,
  value: string,
  { repository, adds = false }: { readonly repository?: string; readonly adds?: boolean } = {},
): string {
  const flags = [...(adds ? ['--add'] : []), ...(repository === undefined ? [] : ['--repo', repository])];
  return ['peer', 'config', 'set', setting, value, ...flags].map(quoteIfNeeded).join(' ');
}

/** Returns the command that extends a list, for people to copy. */
export const configAddCommand = (setting: string, items: readonly string[]): string =>
  configSetCommand(setting, items.join(','), { adds: true });
