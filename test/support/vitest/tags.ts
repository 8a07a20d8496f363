/**
 * A test file selects its own suites, with lines such as `// @module-tag slow` at its top. These are Vitest's module tags.
 * Vitest's own filter imports every file before it skips the tests, so the configuration selects the files instead.
 */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const descriptions = {
  slow: 'Takes more than about 5 s of CPU time. `npm test` leaves it to `npm run test:slow`.',
  e2e: 'Runs with the end-to-end tests, although it is in another folder.',
  promise: 'Guards a promise to users. `.ci/run` runs it although it is slow, and fails as root if it is skipped.',
  ci: 'Is slow, but cheap enough for `.ci/run`: less than about a minute of CPU time.',
  soak: 'Also runs in `npm run test:soak`, with more repetitions.',
  longest: 'Takes minutes. Starting it last would leave a core idle.',
} as const;
export type Tag = keyof typeof descriptions;

/** Vitest refuses a file with any other tag, so a misspelled tag cannot pass unnoticed. */
export const tags = Object.entries(descriptions).map(([name, description]) => ({ name, description }));

export const projectRoot = join(import.meta.dirname, '../../..');

export function hasTag(file: string, tag: Tag): boolean {
  return new RegExp(`^// @module-tag ${tag}( |$)`, 'm').test(readFileSync(file, 'utf8'));
}

/** Returns the test files below these folders of `test/`, relative to the project. */
const testsIn = (...folders: readonly string[]): string[] =>
  globSync(
    folders.map((folder) => `test/${folder}/**/*.test.ts`),
    { cwd: projectRoot },
  ).toSorted();

export const withTag = (tag: Tag, files: readonly string[]): string[] =>
  files.filter((file) => hasTag(join(projectRoot, file), tag));

const allTests = testsIn('.');
export const tagged = (tag: Tag): string[] => withTag(tag, allTests);

/** Tests with whole meshes of real peers. Some also kill, stop, disconnect, attack or flood the peers. */
export const e2eTests = [...testsIn('e2e', 'chaos', 'fuzz'), ...tagged('e2e')];
/** Tests of real third-party programs, or of hours of work. Only their own commands run them. */
export const onDemandTests = [
  'test/containers/podman.test.ts',
  ...testsIn('soak', 'claude-code', 'codex', 'acp', 'sandbox-runtime', 'renovate'),
];
export const slowTests = tagged('slow').filter((file) => !e2eTests.includes(file) && !onDemandTests.includes(file));
