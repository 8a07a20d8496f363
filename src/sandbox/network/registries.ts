import { ecosystems } from '../../ecosystems/table.ts';
import type { AllowListItem } from './allow-list.ts';

const listHosts = (kind: 'open' | 'filtered' | 'forOwnProjects'): readonly string[] => [
  ...new Set(ecosystems.flatMap(({ registries }) => registries[kind] ?? [])),
];

export const filteredRegistryHosts = listHosts('filtered');
export const projectRegistryHosts = listHosts('forOwnProjects');
export const publicRegistryHosts = [...listHosts('open'), ...filteredRegistryHosts, ...projectRegistryHosts];

/** What every command may reach, whatever its repository has. None of it takes an upload. */
export const defaultRegistryHosts: readonly AllowListItem[] = [
  ...listHosts('open'),
  ...filteredRegistryHosts.map((host) => ({ downloadsFrom: host })),
];
