import {
  formatSpecialistOrigin,
  resolveSpecialists,
  specialistWarningsOf,
} from '../../agents/specialists/catalogue.ts';
import type { LoadedSpecialist, SpecialistReadResult } from '../../agents/specialists/specialist.ts';
import type { JsonOutput } from './json-output.ts';
import { formatTable } from './table.ts';

const compareByName = (a: LoadedSpecialist, b: LoadedSpecialist): number =>
  a.name === b.name ? 0 : a.name < b.name ? -1 : 1;

/**
 * Returns the specialists sorted by name, and adds `overriddenBy`: the path of the file that overrides the specialist,
 * or null. Among specialists with the same name, the one in effect comes first.
 */
function sortWithOverrides({ specialists }: SpecialistReadResult) {
  const effectiveByName = resolveSpecialists(specialists);
  return specialists
    .map((specialist) => ({
      ...specialist,
      overriddenBy: findOverridingPath(specialist, effectiveByName.get(specialist.name)),
    }))
    .sort((a, b) => compareByName(a, b) || Number(a.overriddenBy !== null) - Number(b.overriddenBy !== null));
}

const findOverridingPath = (
  specialist: LoadedSpecialist,
  effectiveSpecialist: LoadedSpecialist = specialist,
): string | null => (effectiveSpecialist.origin === specialist.origin ? null : effectiveSpecialist.path);

/** Formats the output of `peer agents`. Pure. */
export const describeAgents = (catalogue: SpecialistReadResult, terminalWidth: number | null = null): string =>
  formatTable(
    ['NAME', 'MODEL', 'TOOLS', 'FROM', 'DESCRIPTION'],
    sortWithOverrides(catalogue).map((specialist) => [
      specialist.overriddenBy === null ? specialist.name : `(${specialist.name})`,
      specialist.model ?? 'default',
      toolsText(specialist),
      formatSpecialistOrigin(specialist),
      specialist.overriddenBy === null ? specialist.description : `overridden by ${specialist.overriddenBy}`,
    ]),
    { terminalWidth, optionalColumns: ['TOOLS', 'MODEL'] },
  );

const toolsText = ({ tools, disallowedTools }: LoadedSpecialist): string =>
  [tools?.join(',') ?? 'all', ...disallowedTools.map((tool) => `not ${tool}`)].join(',');

/**
 * Builds the output of `peer agents --json`. Fields may be added but never renamed. `path` is null for built-in
 * specialists.
 */
export const toAgentsJson = (catalogue: SpecialistReadResult): JsonOutput['agents'] => ({
  agents: sortWithOverrides(catalogue).map(
    ({ name, description, model, effort, tools, disallowedTools, origin, path, overriddenBy }) => ({
      name,
      description,
      model,
      ...(effort && { effort }),
      tools,
      disallowedTools,
      origin,
      path: origin === 'built-in' ? null : path,
      overriddenBy,
    }),
  ),
  problems: catalogue.problems,
  warnings: specialistWarningsOf(catalogue),
});
