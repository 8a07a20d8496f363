import { resolveSpecialists, type SpecialistCatalogue } from '../../agents/specialists/catalogue.ts';
import { findClosestWord } from '../../peer/home/closest-word.ts';

/**
 * Returns a warning about specialties that have no matching specialist, or null if all match. A missing specialist is
 * not an error, because a repository may define it.
 */
export function missingSpecialistWarning(
  specialties: readonly string[],
  { specialists }: SpecialistCatalogue,
): string | null {
  const specialistsByName = resolveSpecialists(specialists);
  const unmatchedSpecialties = specialties.filter((name) => !specialistsByName.has(name));
  if (unmatchedSpecialties.length === 0) return null;
  const suggestions = unmatchedSpecialties.flatMap(
    (name) => findClosestWord(name, [...specialistsByName.keys()]) ?? [],
  );
  const didYouMean = suggestions.length === 0 ? '' : ` (did you mean ${suggestions.join(', ')}?)`;
  return `none for ${unmatchedSpecialties.join(', ')}${didYouMean}: \`general\` is used instead; \`peer agents\` lists all specialists`;
}
