import {
  formatSpecialistOrigin,
  resolveSpecialists,
  specialistWarningsOf,
} from '../../agents/specialists/catalogue.ts';
import type { LoadedSpecialist, SpecialistReadResult } from '../../agents/specialists/specialist.ts';
import type { JsonOutput } from './json-output.ts';
import { formatTable } from './table.ts';

/** `pc` is the name of the PC that shares the specialist. */
export type OtherPcsSpecialist = LoadedSpecialist & { readonly pc: string };

const compareByName = (a: LoadedSpecialist, b: LoadedSpecialist): number =>
  a.name === b.name ? 0 : a.name < b.name ? -1 : 1;

/**
 * Returns the specialists sorted by name, and adds `overriddenBy`: the path of the file that overrides the specialist,
 * or null. Among specialists with the same name, the one in effect comes first.
 */
function sortWithOverrides({ specialists }: SpecialistReadResult, borrowed: readonly OtherPcsSpecialist[]) {
  const effectiveByName = resolveSpecialists(specialists);
  const own = specialists.map((specialist) => ({
    ...specialist,
    pc: null,
    overriddenBy: findOverridingPath(specialist, effectiveByName.get(specialist.name)),
  }));
  // Another PC's specialist replaces a built-in one only in the tasks that ask for it, so both stay in effect.
  const copies = borrowed.map((specialist) => {
    const local = effectiveByName.get(specialist.name);
    return { ...specialist, overriddenBy: local === undefined || local.origin === 'built-in' ? null : local.path };
  });
  return [...copies, ...own].sort(
    (a, b) => compareByName(a, b) || Number(a.overriddenBy !== null) - Number(b.overriddenBy !== null),
  );
}

const findOverridingPath = (
  specialist: LoadedSpecialist,
  effectiveSpecialist: LoadedSpecialist = specialist,
): string | null => (effectiveSpecialist.origin === specialist.origin ? null : effectiveSpecialist.path);

/** Formats the output of `peer agents`. Pure. */
export const describeAgents = (
  catalogue: SpecialistReadResult,
  terminalWidth: number | null = null,
  borrowed: readonly OtherPcsSpecialist[] = [],
): string =>
  formatTable(
    ['NAME', 'MODEL', 'TOOLS', 'FROM', 'DESCRIPTION'],
    sortWithOverrides(catalogue, borrowed).map((specialist) => [
      specialist.overriddenBy === null ? specialist.name : `(${specialist.name})`,
      modelText(specialist),
      toolsText(specialist),
      specialist.pc ?? formatSpecialistOrigin(specialist),
      specialist.overriddenBy === null ? specialist.description : `overridden by ${specialist.overriddenBy}`,
    ]),
    { terminalWidth, optionalColumns: ['TOOLS', 'MODEL'] },
  );

/** With a subscription, a built-in specialist gets the default model instead of its small one. */
function modelText({ model, origin }: LoadedSpecialist): string {
  if (model === null) return 'default';
  return origin === 'built-in' ? `${model} if billed` : model;
}

const toolsText = ({ tools, disallowedTools }: LoadedSpecialist): string =>
  [tools?.join(',') ?? 'all', ...disallowedTools.map((tool) => `not ${tool}`)].join(',');

/**
 * Builds the output of `peer agents --json`. Fields may be added but never renamed. `path` is null for built-in
 * specialists, and for those of other PCs.
 */
export const toAgentsJson = (
  catalogue: SpecialistReadResult,
  borrowed: readonly OtherPcsSpecialist[] = [],
): JsonOutput['agents'] => ({
  agents: sortWithOverrides(catalogue, borrowed).map(
    ({ name, description, model, effort, tools, disallowedTools, origin, path, pc, overriddenBy }) => ({
      name,
      description,
      model,
      ...(effort && { effort }),
      tools,
      disallowedTools,
      origin,
      path: origin === 'built-in' || pc !== null ? null : path,
      ...(pc !== null && { pc }),
      overriddenBy,
    }),
  ),
  problems: catalogue.problems,
  warnings: specialistWarningsOf(catalogue),
});
