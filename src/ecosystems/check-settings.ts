/** Where projects say what their tests and linters expect. A file that is listed by mistake costs one run of the tests. */
import { type Differs, differsIn, differsInSettings, fileNamed, parts, type SharedFile } from './file-parts.ts';
import { ecosystems } from './table.ts';

export const snapshotPattern =
  /(?:^|\/)(?:__\w*(?:snapshots|mocks|fixtures)__|tap-snapshots)\/|\.(?:snap|snapshot|golden|ambr|(?:approved|verified)\.\w+)$/;

export const testSettingsPattern = fileNamed(...ecosystems.flatMap(({ testSettings = [] }) => testSettings));
export const lintSettingsPattern = fileNamed(...ecosystems.flatMap(({ lintSettings = [] }) => lintSettings));

const sharedSettingsFiles = ecosystems.flatMap(({ sharedFiles = [] }) => sharedFiles);

/** Also the sources of each language that keeps tests beside the code. */
export const sharedFiles: readonly SharedFile[] = [
  ...sharedSettingsFiles,
  ...ecosystems.flatMap(({ sources, inlineTests }) =>
    inlineTests ? [{ files: sources, tests: parts(inlineTests) }] : [],
  ),
];

/** Any tool's file may switch a check off, as `ignoreBuildErrors` in `next.config.mjs` does. */
const toolSettingsPattern = /\.config\.[^/]+$/;

/** Returns how to compare the settings of checks in a file, or null if it has none. A missing file has an empty text. */
export function findSettingsComparison(path: string): Differs | null {
  if ([testSettingsPattern, lintSettingsPattern, toolSettingsPattern].some((pattern) => pattern.test(path)))
    return differsInSettings;
  const shared = sharedSettingsFiles.find(({ files }) => files.test(path));
  if (shared === undefined) return null;
  const missing = path.endsWith('.json') ? '{}' : '';
  return (before, after) =>
    [differsIn(shared.tests), shared.lints].some((differs) => differs?.(before || missing, after || missing));
}
