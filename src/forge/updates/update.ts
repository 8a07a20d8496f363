/**
 * Says what a bot's dependency update changes, and compares two updates. This file is pure.
 *
 * Dependabot lists the updated dependencies in its commit message. For other bots, a dependency is identified by the line
 * that holds its version: `"react": "^18.2.0"` and `"react": "19.0.0"` in one file are the same dependency.
 */
import { basename } from 'node:path/posix';
import { lockFileNames } from '../../git/commit/staging/lock-files.ts';
import { isManifest } from '../../git/commit/staging/manifests.ts';

/** A line that sets a version. */
export interface VersionLine {
  readonly path: string;
  /** The line without its versions, such as `"react": ""`. */
  readonly subject: string;
  readonly version: string;
  /** Whether it is a package's own version below its name, and not a range that another package asks for. */
  readonly isEntry?: boolean;
}

export interface Update {
  /** The dependencies that the commit messages name. Empty for most bots. */
  readonly names: readonly string[];
  readonly removed: readonly VersionLine[];
  readonly added: readonly VersionLine[];
  /** `added`, and the versions in lock files that it leaves out. */
  readonly allAdded: readonly VersionLine[];
  /** True if the lines may be side effects, as in a lock file, so that one line alone does not identify the update. */
  readonly isVague: boolean;
}

const subjectKeyOf = ({ path, subject }: VersionLine): string => `${path}: ${subject}`;
const versionKeyOf = (line: VersionLine): string => `${subjectKeyOf(line)} ${line.version}`;

/** Matches a version with its operator, such as `^1.2.3`, `>=2.0` or `v4`, and a commit id or digest. */
const versionPattern = /[<>=~^]*\s*(?<![\w.-])(?:[0-9a-f]{32,}|v?\d[\w.+-]*)/g;
/** Matches a line that does not name its dependency, such as `<version></version>` or `"version": ""`. */
const namelessPattern = /^(?:\W|version|tag|ref|rev)*$/i;

/** Matches a field that any package in a lock file may have, such as Cargo's `checksum` or pnpm's `specifier`. */
const commonFieldPattern =
  /^"?(?:checksum|content-hash|reference|time|specifier|engines|node|php|python-versions)"?\s*[:=]/;

/** A minified file may be one huge line, on which the patterns would be slow. Its rest counts as a version. */
const maxLineLength = 500;

const withoutVersions = (line: string): string => line.replace(versionPattern, '').trim().replace(/,$/, '');

/** Lock files and `pom.xml` name a dependency on the line above its version. */
function toVersionLine(path: string, wholeLine: string, previousLine = ''): VersionLine {
  const line = wholeLine.slice(0, maxLineLength);
  const rest = withoutVersions(line);
  const isEntry = namelessPattern.test(rest);
  const subject = isEntry ? `${withoutVersions(previousLine.slice(0, maxLineLength))} ${rest}` : rest;
  const version = (line.match(versionPattern) ?? []).map((one) => one.replace(/^[<>=~^\s]+/, '')).join(' ');
  return { path, subject, version: version + wholeLine.slice(line.length), isEntry };
}

/** Reads the added or the removed lines of patches that have at least one line of context. */
function readChangedLines(patch: string, sign: '+' | '-'): readonly VersionLine[] {
  return patch.split(/^diff --git /m).flatMap((file) => {
    const [header = '', ...hunks] = file.split(/^@@ .*\n/m);
    const path = /^(?:\+\+\+ b|--- a)\/(.*?)\t?$/m.exec(header)?.[1] ?? /^a\/(.*) b\//.exec(header)?.[1] ?? '';
    // A binary file, such as `bun.lockb`, has no lines. The id of its content stands in for a version.
    const blobs = /^index (\w+)\.\.(\w+).*\nBinary files /m.exec(header);
    if (blobs !== null) return { path, subject: '', version: blobs[sign === '+' ? 2 : 1] ?? '' };
    return hunks.flatMap((hunk) => {
      const lines = hunk.split('\n').filter((line) => line.startsWith(' ') || line.startsWith(sign));
      return lines.flatMap((line, index) =>
        line.startsWith(sign) ? toVersionLine(path, line.slice(1), lines[index - 1]?.slice(1)) : [],
      );
    });
  });
}

/** Reads the list `updated-dependencies`, which Dependabot appends to its commit messages for other programs. */
const readNames = (message: string): readonly string[] =>
  [...message.matchAll(/^- dependency-name: *["']?(.+?)["']?\s*$/gm)].flatMap(([, name]) => name ?? []);

/** Whether the line is about this dependency itself: `react` is in `"node_modules/react"`, but not in `"@types/react"`. */
const mentions = ({ subject }: VersionLine, name: string): boolean =>
  subject.split(/node_modules\/|(?<=\w)@|[^\w@./-]+/).some((word) => word.toLowerCase() === name.toLowerCase());

/** A manifest's line begins with the name of its dependency. */
const nameOf = ({ subject }: VersionLine): string => /[\w@./-]+/.exec(subject)?.[0] ?? subject;

/** A line that only moves, or only gains a comma, changes no version. */
function withoutUnchanged(lines: readonly VersionLine[], opposite: readonly VersionLine[]): readonly VersionLine[] {
  const unchanged = new Set(opposite.map(versionKeyOf));
  return lines.filter((line) => !unchanged.has(versionKeyOf(line)));
}

/** Whether the line has the version of one dependency. A hash would make all updates of a file look related. */
function hasVersion({ path, subject, version }: VersionLine): boolean {
  const isCommonField = lockFileNames.has(basename(path)) && commonFieldPattern.test(subject);
  return version !== '' && !isCommonField && !subject.startsWith('--hash');
}

export function parseUpdate(messages: readonly string[], patch: string): Update {
  const names = [...new Set(messages.flatMap(readNames))];
  const [before, after] = [readChangedLines(patch, '-'), readChangedLines(patch, '+')];
  const [removed, added] = [withoutUnchanged(before, after), withoutUnchanged(after, before)];
  // Unrelated updates often change the same lines of a lock file, so use those lines only if there are no better ones.
  const isDirect = (line: VersionLine): boolean =>
    hasVersion(line) && (isManifest(line.path) || names.some((name) => mentions(line, name)));
  const select = [isDirect, hasVersion].find((test) => added.some(test)) ?? (() => true);
  const isVague = select !== isDirect;
  const allAdded = added.filter(isVague ? select : hasVersion);
  return { names, removed: removed.filter(select), added: added.filter(select), allAdded, isVague };
}

/** Lists the dependencies of `update` that `other` updates too, in any version. */
export function listSharedDependencies(update: Update, other: Update): readonly string[] {
  if (update.names.length > 0 && other.names.length > 0) return update.names.filter((one) => other.names.includes(one));
  const lines = [...update.removed, ...update.added];
  const otherLines = [...other.removed, ...other.added];
  const otherKeys = new Set(otherLines.map(subjectKeyOf));
  // One update of a dependency may change the manifest, and another only the lock file.
  const isInOtherFile = (line: VersionLine): boolean =>
    update.isVague !== other.isVague &&
    otherLines.some((one) => (update.isVague ? mentions(line, nameOf(one)) : mentions(one, nameOf(line))));
  const shared = lines.filter((line) => otherKeys.has(subjectKeyOf(line)) || isInOtherFile(line));
  // A group may change one dependency in the manifest, and another only in the lock file.
  const otherLockKeys = new Set(listComparedLines(other, update).map(subjectKeyOf));
  const sharedInLock = listComparedLines(update, other).filter(
    (line) => otherLockKeys.has(subjectKeyOf(line)) && !shared.some((one) => mentions(line, nameOf(one))),
  );
  return [...new Set([...shared, ...sharedInLock].map(subjectKeyOf))];
}

/** The lines of a lock file count beside an update that has no better ones. */
const listComparedLines = (update: Update, other: Update): readonly VersionLine[] =>
  other.isVague ? update.allAdded : update.added;

/** Lists the lines with which `update` sets a version that `other` has set too. */
export function listRepeatedVersions(update: Update, other: Update): readonly VersionLine[] {
  const otherKeys = new Set(listComparedLines(other, update).map(versionKeyOf));
  const repeated = listComparedLines(update, other).filter((line) => otherKeys.has(versionKeyOf(line)));
  const repeatedKeys = new Set(repeated.map(versionKeyOf));
  const vagueUpdates = [update, other].filter(({ isVague }) => isVague);
  const isRepeatedWhole = ({ added }: Update): boolean => added.every((line) => repeatedKeys.has(versionKeyOf(line)));
  // Unrelated packages in a lock file ask for the same ranges.
  return vagueUpdates.length === 0 || vagueUpdates.some(isRepeatedWhole)
    ? repeated
    : repeated.filter(({ isEntry }) => isEntry);
}

/** Whether the text of a file has the versions of all these lines, wherever the text mentions their dependencies. */
export function hasVersions(text: string, wanted: readonly VersionLine[]): boolean {
  const lines = text.split('\n').map((line, index, all) => toVersionLine('', line, all[index - 1]));
  const bySubject = Map.groupBy(lines, ({ subject }) => subject);
  return wanted.every(({ subject, version }) => bySubject.get(subject)?.every((line) => line.version === version));
}
