import { run } from '../../base/run.ts';

/**
 * Names everything that Docker Compose creates. Otherwise that would be the name of the clone's folder, or the one in the
 * repository's file, under which the person may have a database of their own.
 */
export const ProjectVariable = 'COMPOSE_PROJECT_NAME';

/** Compose puts the project's name on everything that it creates. */
const label = 'com.docker.compose.project';

const beginning = 'issue-mesh-';

/** The project of an attempt. The first two parts of a mark stand for the peer's home and the attempt. */
export const projectOf = (mark: string): string => `${beginning}${mark.split('.').slice(0, 2).join('-')}`;

/** Both understand the same commands. */
const tools = ['docker', 'podman'];

/** A program that answers at once, unless its service hangs. */
const longMs = 60_000;

const kinds = [
  { list: ['ps', '--all'], remove: ['rm', '--force', '--volumes'] },
  { list: ['network', 'ls'], remove: ['network', 'rm'] },
  { list: ['volume', 'ls'], remove: ['volume', 'rm'] },
] as const;

/** Removes the containers, networks and volumes of a project. Returns how many there were. */
export async function removeProject(project: string): Promise<number> {
  const removed = await Promise.all(tools.map((tool) => removeFrom(tool, project)));
  return removed.reduce((sum, count) => sum + count, 0);
}

/** Removes the projects of all attempts of a home, whose marks begin with `markPrefix`. */
export async function removeProjects(markPrefix: string): Promise<void> {
  const start = projectOf(markPrefix);
  for (const tool of tools) {
    const ids = await linesOf(tool, ['ps', '--all', '--quiet', '--filter', `label=${label}`]);
    if (ids === null || ids.length === 0) continue;
    const format = `{{index .Config.Labels "${label}"}}`;
    const projects = new Set(await linesOf(tool, ['inspect', '--format', format, ...ids]));
    for (const project of projects) if (project.startsWith(start)) await removeFrom(tool, project);
  }
}

async function removeFrom(tool: string, project: string): Promise<number> {
  let count = 0;
  // A network or a volume can only be removed once no container uses it.
  for (const { list, remove } of kinds) {
    const found = await linesOf(tool, [...list, '--quiet', '--filter', `label=${label}=${project}`]);
    if (found === null) return count;
    if (found.length > 0) await run(tool, [...remove, ...found], { timeoutMs: longMs });
    count += found.length;
  }
  return count;
}

/** Null if the tool is missing, or if its service does not run. */
async function linesOf(tool: string, args: readonly string[]): Promise<readonly string[] | null> {
  const { failed, stdout } = await run(tool, args, { timeoutMs: longMs });
  return failed ? null : stdout.split('\n').filter((line) => line !== '');
}
