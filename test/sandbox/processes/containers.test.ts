import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import {
  composeProjectName,
  noteEngineAccess,
  removeComposeProject,
  removeComposeProjects,
} from '../../../src/sandbox/processes/containers.ts';

const tool = ['docker', 'podman'].find((name) => {
  try {
    execFileSync(name, ['ps'], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
});
if (tool === undefined) console.log('containers are not removed here: neither docker nor podman runs');

const home = randomUUID().slice(0, 8);
const projects = [composeProjectName(`${home}.one.run`), composeProjectName(`${home}.two.run`)] as const;
const call = (...args: readonly string[]): string =>
  execFileSync(tool ?? '', args, { encoding: 'utf8', stdio: 'pipe' }).trim();
const labelled = (project: string): readonly string[] => ['--label', `com.docker.compose.project=${project}`];

/** What Compose creates: a container that has not started, its network and its volume. */
function composeUp(project: string): void {
  noteEngineAccess({ processTag: `${home}.${project.split('-').at(-1)}.run`, env: {} });
  call('network', 'create', ...labelled(project), `${project}_default`);
  call('volume', 'create', ...labelled(project), `${project}_data`);
  const mounts = ['--network', `${project}_default`, '--volume', `${project}_data:/data`];
  call('create', ...labelled(project), ...mounts, `${home}-empty`, '/none');
}

const left = (project: string): number =>
  [
    ['ps', '--all'],
    ['network', 'ls'],
    ['volume', 'ls'],
  ]
    .map((list) => call(...list, '--quiet', '--filter', `label=com.docker.compose.project=${project}`))
    .filter((ids) => ids !== '').length;

describe.skipIf(tool === undefined)('what Docker Compose leaves behind, if an engine runs', () => {
  // A container that never starts needs no files.
  beforeAll(() => {
    execFileSync(tool ?? '', ['import', '-', `${home}-empty`], { input: Buffer.alloc(10_240), stdio: 'pipe' });
  });
  afterEach(async () => {
    for (const project of projects) await removeComposeProject(project);
  });
  afterAll(() => call('rmi', '--force', `${home}-empty`));

  test('is removed for one attempt, and nothing of another one', async () => {
    for (const project of projects) composeUp(project);
    expect(await removeComposeProject(projects[0])).toBe(3);
    expect(projects.map(left)).toEqual([0, 3]);
  });

  test('is removed for all attempts of a home, after its peer was killed', async () => {
    for (const project of projects) composeUp(project);
    await removeComposeProjects(`${home}.`);
    expect(projects.map(left)).toEqual([0, 0]);
  });
});
