// @module-tag slow
// @module-tag longest

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import type { Files } from '../../../agents/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { isLongRun, leftToLongRun } from '../../../support/vitest/long-run.ts';
import { samples } from '../samples.ts';
import { useSetup } from './support.ts';

const reason = await whyNoSandbox();
const { pc, work, has } = useSetup();
afterEach(() => void spawnSync('chmod', ['-R', 'u+rwX', pc.folder]));

const env = { PATH: [process.env.PATH, process.env.TOOLCHAINS].filter(Boolean).join(delimiter) };
const pathOf = (program: string): string =>
  execFileSync('sh', ['-c', `command -v ${program}`], { env })
    .toString()
    .trim();
const lacks = (sample: string): boolean =>
  reason !== null ||
  !samples[sample]?.needs.every((name) => existsSync(name) || spawnSync('which', [name], { env }).status === 0);

const units = ['edited', 'moved', 'untouched'];
const inEachUnit = (filesOf: (unit: string) => Files): Files => Object.assign({}, ...units.map(filesOf));

/** Builds a base. Then the default branch changes one unit, and an agent another. Returns the log of that task, which ends at `end`. */
async function runSecondTask(
  files: Files,
  sourceOf: (unit: string) => string,
  { hasSandbox = true, end = 'the agent has started' } = {},
): Promise<string> {
  const options = hasSandbox ? { sandboxes: await sandboxesFor(pc.home) } : {};
  pc.personPushes(files);
  await work('true', options);
  pc.personPushes({ [sourceOf('moved')]: `${files[sourceOf('moved')]}\n// moved\n` });
  const { log, verified } = await work(`echo '// edited' >> ${sourceOf('edited')}`, options);
  expect(verified, log).not.toBe(false);
  return log.split(end)[0] ?? '';
}

describe('a later task compiles for its agent only what has changed', () => {
  test.skipIf(lacks('Go'))('with Go, whose cache also serves the checks', async () => {
    // Go would replay a compiler's output from its cache, so the calls go to a file of the sandbox.
    has(
      'count',
      `case $1 in */compile) echo "$*" | sed -n 's|.* -p x/\\([a-z]*\\) .*|compiles \\1|p' >> /tmp/compiled;; esac; exec "$@"`,
    );
    has('go', `GOFLAGS=-toolexec=count ${pathOf('go')} "$@" && { [ $1 != test ] || cat /tmp/compiled; }`);
    const sourceOf = (unit: string) => `${unit}/a.go`;
    const sources = inEachUnit((unit) => ({ [sourceOf(unit)]: `package ${unit}\nfunc F() {}\n` }));
    const log = await runSecondTask({ 'go.mod': 'module x\ngo 1.19\n', ...sources }, sourceOf, { end: 'pushing' });
    // The setup's calls are in the agent's sandbox.
    expect(log.match(/(?<=^compiles )\w+/gm), log).toEqual(['edited']);
  });

  const javaOf = (unit: string) => `${unit}/src/main/java/Count.java`;
  const java = (sample: string): Files => ({
    ...inEachUnit((unit) => ({ [javaOf(unit)]: `${samples[sample]?.files['src/main/java/Count.java']}\n` })),
    'untouched/src/test/java/CountTest.java': `${samples[sample]?.files['src/test/java/CountTest.java']}`,
    '.gitignore': 'target\nbuild\n',
  });
  function withoutQuiet(program: string): void {
    has(program, `exec ${pathOf(program)} $(echo "$*" | sed s/--quiet//)`);
    // The sandbox shows what is on the PATH.
    process.env.PATH += delimiter + dirname(pathOf(program));
  }

  test.skipIf(lacks('Maven'))('with Maven', async ({ skip }) => {
    skip(!isLongRun, leftToLongRun);
    withoutQuiet('mvn');
    const { 'pom.xml': pom = '', ...others } = samples.Maven?.files ?? {};
    const modules = `<packaging>pom</packaging><modules>${units.map((unit) => `<module>${unit}</module>`).join('')}</modules>`;
    const files = {
      ...java('Maven'),
      ...inEachUnit((unit) => ({ [`${unit}/pom.xml`]: pom.replace('<artifactId>a<', `<artifactId>${unit}<`) })),
      'pom.xml': pom.replace('<properties>', `${modules}<properties>`),
      ...Object.fromEntries(Object.entries(others).filter(([path]) => path.startsWith('.mvn/'))),
    };
    const log = await runSecondTask(files, javaOf);
    expect(log.match(/(?<=Compiling \d+ source files? to .*\/)\w+(?=\/target)/g), log).toEqual(['moved']);
  });

  test.skipIf(lacks('Gradle'))('with Gradle', async ({ skip }) => {
    skip(!isLongRun, leftToLongRun);
    withoutQuiet('gradle');
    const files = {
      ...java('Gradle'),
      'settings.gradle': units.map((unit) => `include '${unit}'\n`).join(''),
      'build.gradle': `subprojects {\n${samples.Gradle?.files['build.gradle']}\n}`,
    };
    const log = await runSecondTask(files, javaOf);
    expect(log.match(/(?<=:)\w+(?=:compile\w*Java$)/gm), log).toEqual(['moved']);
  });

  test("with TypeScript's build info, and without a sandbox", async () => {
    has('tsc', `exec '${join(import.meta.dirname, '../../../../node_modules/.bin/tsc')}' --listEmittedFiles`);
    const sourceOf = (unit: string) => `src/${unit}.ts`;
    const files = {
      ...inEachUnit((unit) => ({ [sourceOf(unit)]: 'export const n = 1;\n' })),
      '.gitignore': 'dist\n',
      '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\n',
      'package.json': JSON.stringify({ type: 'module', scripts: { build: 'tsc', test: 'node dist/edited.js' } }),
      'tsconfig.json': JSON.stringify({ compilerOptions: { incremental: true, rootDir: 'src', outDir: 'dist' } }),
    };
    const log = await runSecondTask(files, sourceOf, { hasSandbox: false });
    expect(log.match(/(?<=TSFILE: .*\/dist\/)\w+(?=\.js)/g), log).toEqual(['moved']);
  });
});
