import { resolveSpecialists, type SpecialistCatalogue } from '../../agents/specialists/catalogue.ts';
import { findClosestWord } from '../../peer/home/closest-word.ts';

/**
 * Returns a warning about specialties that have no matching specialist, or null if all match. It is only a warning,
 * because a repository may define the specialist.
 */
export function missingSpecialistWarning(
  specialties: readonly string[],
  { specialists }: SpecialistCatalogue,
): string | null {
  const available = resolveSpecialists(specialists);
  const missing = specialties.filter((name) => !available.has(name));
  if (missing.length === 0) return null;
  const suggestions = missing.flatMap((name) => findClosestWord(name, [...available.keys()]) ?? []);
  const didYouMean = suggestions.length === 0 ? '' : ` (did you mean ${suggestions.join(', ')}?)`;
  return `none for ${missing.join(', ')}${didYouMean}: \`general\` is used instead; \`peer agents\` lists all specialists`;
}
