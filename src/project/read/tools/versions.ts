import semver from 'semver';

/** How many leading numbers name a release line: one for Node 20, and two for Python 3.12. */
export type LineLength = 1 | 2;

/** Extracts the version from text such as `v24.1`, `ruby-3.3.0`, `go1.22` or `cpython-3.12.4-linux`. */
export const parseVersion = (text: string): string | null =>
  /^[a-z -]*(\d{1,9}(?:\.\d{1,9}){0,2})/i.exec(text.trim())?.[1] ?? null;

export const lineOf = (version: string, length: LineLength): string => version.split('.', length).join('.');

/** Packages also have versions such as `16.4` and `11.0.9.1`. */
const toSemver = (version: string) => semver.coerce(version) ?? new semver.SemVer('0.0.0');

export const satisfies = (version: string, range: string | null): boolean =>
  range === null || semver.satisfies(toSemver(version), range);

export const newestFirst = (a: string, b: string): number => semver.rcompare(toSemver(a), toSemver(b));

/** Converts a constraint of npm, Poetry, PEP 440 or RubyGems to a semver range. Returns null if it is none. */
export function toRange(constraint: string): string | null {
  const range = constraint
    // Semver cannot exclude a version. Projects mostly exclude those that nobody has any more.
    .replaceAll(/!=\s*[\d.*]+/g, '')
    .replaceAll(/(?<=\d)(?:a|b|rc)\d+/g, '')
    .replaceAll(/~[=>]\s*((\d+(?:\.\d+)?)\.\d+)/g, '>=$1 $2')
    .replaceAll(/={2,3}/g, '=')
    .replaceAll(',', ' ');
  const valid = semver.validRange(range);
  return valid === null || valid === '*' || semver.minVersion(valid) === null ? null : valid;
}

/** Returns the range of the versions that are in both, or null if there are none. */
export function intersect(a: string, b: string): string | null {
  const parts = a.split('||').flatMap((one) => b.split('||').map((other) => `${one} ${other}`));
  // A part stands for a release line. The limit keeps many long declarations from multiplying.
  const possibleParts = parts.filter((part) => semver.minVersion(part) !== null).slice(0, 20);
  return possibleParts.join('||') || null;
}

/**
 * Groups versions by their distance from a range: first all that are in it, then each other release line. Of two lines
 * at the same distance the newer comes first, because it usually still reads the older one's files.
 */
export function groupByDistance(versions: readonly string[], range: string | null): readonly (readonly string[])[] {
  const wanted = semver.minVersion(range ?? '*') ?? toSemver('0');
  const distanceOf = (version: string): number => {
    if (satisfies(version, range)) return -1;
    const { major, minor } = toSemver(version);
    const steps = major === wanted.major ? minor - wanted.minor : (major - wanted.major) * 1000;
    return steps < 0 ? 0.5 - steps : steps;
  };
  const groups = Map.groupBy(versions.toSorted(newestFirst), distanceOf);
  return [...groups].toSorted(([a], [b]) => a - b).map(([, group]) => group);
}
