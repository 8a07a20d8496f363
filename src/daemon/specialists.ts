import { effective, type SpecialistCatalogue } from '../agents/specialists/catalogue.ts';
import { nearest } from '../peer/home/nearest.ts';

/** Names the specialties without a specialist: often a typo, but a repository may define it. Null if there are none. */
export function missingSpecialistNote(
  specialties: readonly string[],
  { specialists }: SpecialistCatalogue,
): string | null {
  const known = effective(specialists);
  const missing = specialties.filter((name) => !known.has(name));
  if (missing.length === 0) return null;
  const meant = missing.flatMap((name) => nearest(name, [...known.keys()]) ?? []);
  const question = meant.length === 0 ? '' : ` (did you mean ${meant.join(', ')}?)`;
  return `none for ${missing.join(', ')}${question}: \`general\` is used instead; \`peer agents\` lists all specialists`;
}
