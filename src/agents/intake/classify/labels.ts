import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { specialtyPattern } from '../../../protocol/values/names.ts';
import { specialtyOfLabel } from './guess-specialty.ts';

/** A label such as `specialty:mobile` requests a user-defined specialty. */
const customSpecialtyPattern = /^specialty[:/]\s*(.+)$/;
/**
 * Matches the category prefix of labels such as `area-frontend` and `kind_flake`. Only the text after the prefix
 * matters.
 */
const categoryPrefix = /^(?:area|comp|component|domain|kind|module|pkg|package|scope|team|topic|type|a|c|t)[-_. ]/;

/**
 * Returns the specialties that the labels indicate, and a reason that lists the matching labels. Returns null if no
 * label matches.
 */
export function specialtiesOfLabels(
  labels: readonly string[],
): { readonly specialties: readonly string[]; readonly reason: string } | null {
  const matches = labels.flatMap((label) => {
    const specialty = parseLabel(label);
    return specialty === null ? [] : [{ label, specialty }];
  });
  if (matches.length === 0) return null;
  const specialties = [...new Set(matches.map(({ specialty }) => specialty))]
    .sort(compareStrings)
    .slice(0, Limits.specialties);
  const reason = `${matches.length === 1 ? 'label' : 'labels'} ${matches.map(({ label }) => label).join(', ')}`;
  return { specialties, reason };
}

/** Parses a label such as `backend`, `area: Backend` or `area/ci`. Returns null if it names no specialty. */
function parseLabel(label: string): string | null {
  const text = label.normalize('NFKC').trim().toLowerCase();
  const customSpecialty = customSpecialtyPattern.exec(text)?.[1] ?? '';
  if (specialtyPattern.test(customSpecialty)) return customSpecialty;
  const lastSegment = text.split(/[:/]\s*/).at(-1) ?? '';
  return specialtyOfLabel(text) ?? specialtyOfLabel(lastSegment) ?? specialtyOfLabel(text.replace(categoryPrefix, ''));
}
