// @module-tag slow
// @module-tag ci

import { execSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { sandboxRuntimeVersion } from '../../src/sandbox/open-sandboxes.ts';
import { projectRoot } from '../support/vitest/tags.ts';

interface Job {
  readonly strategy?: { readonly matrix: { readonly suite?: readonly string[] } };
  readonly steps: readonly { readonly run?: string }[];
}

const read = (file: string): string => readFileSync(join(projectRoot, file), 'utf8');

/** Returns the job's shell commands, once for each suite of its matrix. */
function commandsOf({ strategy, steps }: Job): readonly string[] {
  const script = steps.map(({ run = '' }) => run).join('\n');
  return strategy?.matrix.suite?.map((suite) => script.replaceAll(/\$\{\{ matrix\.suite \}\}/g, suite)) ?? [script];
}

function listTestFiles(command: string): readonly string[] {
  const env = { PATH: process.env.PATH, HOME: process.env.HOME };
  return execSync(command, { cwd: projectRoot, env, encoding: 'utf8' }).match(/\S+\.test\.tsx?$/gm) ?? [];
}

test('every test file runs in some job of the workflow', () => {
  const { jobs } = parse(read('.github/workflows/test.yml')) as { jobs: Record<string, Job> };
  const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };
  const commands = Object.values(jobs).flatMap(commandsOf).join('\n');
  const scriptNames = commands.match(/(?<=npm run )\S+/g) ?? [];
  expect(Object.keys(scripts)).toEqual(expect.arrayContaining(scriptNames));
  expect(commands).toContain('.ci/run --long');

  const projects = scriptNames.flatMap((name) => scripts[name]?.match(/--project \S+/g) ?? []);
  // Without a project, Vitest would list all files.
  expect(projects).not.toEqual([]);
  const covered = new Set([
    ...listTestFiles('.ci/run --long --list'),
    ...listTestFiles(`npx --no -- vitest list --filesOnly ${projects.join(' ')}`),
  ]);
  const files = globSync('{src,scripts,test}/**/*.test.{ts,tsx}', { cwd: projectRoot });
  expect(files.filter((file) => !covered.has(file))).toEqual([]);
});

test("the workflow sets Ubuntu up with the manual's commands for AppArmor, and macOS with the tested sandbox-runtime", () => {
  const action = read('.github/actions/set-up-sandbox/action.yml');
  const printCommands = /^ +(sed .*) \| bash$/m.exec(action)?.[1] ?? 'false';
  const commands = execSync(printCommands, { cwd: projectRoot, encoding: 'utf8' });
  expect(commands).toMatch(/^sudo apparmor_parser .*\nsudo systemctl reload apparmor\n$/s);
  expect(read('docs/reference/sandbox.md')).toContain(`\n${commands}\`\`\``);
  const workflow = read('.github/workflows/test.yml');
  expect(workflow + action).not.toContain('sysctl');
  expect(workflow).toContain(`sandbox-runtime@${sandboxRuntimeVersion}`);
});
