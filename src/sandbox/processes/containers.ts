import { run } from '../../base/processes/run.ts';

/**
 * The variable that sets the Docker Compose project name. Each attempt gets a unique name. Compose's default name comes
 * from the folder or the Compose file, and could collide with the user's own containers.
 */
export const ComposeProjectVariable = 'COMPOSE_PROJECT_NAME';

/** Compose adds this label, with the project name, to everything that it creates. */
const projectLabel = 'com.docker.compose.project';

const projectNamePrefix = 'issue-mesh-';

/**
 * Returns the Compose project name of an attempt. A process tag is the dot-separated id that an attempt's processes
 * carry. Its first two parts identify the peer's state folder and the attempt.
 */
export const composeProjectName = (processTag: string): string =>
  `${projectNamePrefix}${processTag.split('.').slice(0, 2).join('-')}`;

/** Docker and Podman accept the same commands. */
const containerClis = ['docker', 'podman'];

/** Timeout of a Docker or Podman command. The commands return quickly unless the container daemon hangs. */
const commandTimeoutMs = 60_000;

const resourceCommands = [
  { list: ['ps', '--all'], remove: ['rm', '--force', '--volumes'] },
  { list: ['network', 'ls'], remove: ['network', 'rm'] },
  { list: ['volume', 'ls'], remove: ['volume', 'rm'] },
] as const;

/** The projects of the attempts in which a command could reach a container engine. */
const usedProjects = new Set<string>();

/** Call this for each command. A sandbox has no engine, unless the user has shared its socket or its address. */
export function noteEngineAccess({
  processTag,
  env,
  visiblePaths,
}: {
  readonly processTag: string;
  readonly env: Readonly<Record<string, string>>;
  readonly visiblePaths?: readonly string[];
}): void {
  const isShared = (path: string): boolean => /docker|podman|^(?:\/var)?\/run\b|\.sock$/.test(path);
  if ((visiblePaths?.some(isShared) ?? true) || 'DOCKER_HOST' in env || 'CONTAINER_HOST' in env)
    usedProjects.add(composeProjectName(processTag));
}

/** Removes the containers, networks and volumes of a Compose project. Returns how many there were. */
export async function removeComposeProject(project: string): Promise<number> {
  if (!usedProjects.delete(project)) return 0;
  const removedCounts = await Promise.all(containerClis.map((cli) => removeResources(cli, project)));
  return removedCounts.reduce((sum, count) => sum + count, 0);
}

/** Removes the Compose projects of all attempts whose process tags start with `tagPrefix`. */
export async function removeComposeProjects(tagPrefix: string): Promise<void> {
  const namePrefix = composeProjectName(tagPrefix);
  for (const cli of containerClis) {
    const ids = await runForLines(cli, ['ps', '--all', '--quiet', '--filter', `label=${projectLabel}`]);
    if (ids === null || ids.length === 0) continue;
    const format = `{{index .Config.Labels "${projectLabel}"}}`;
    const projects = new Set(await runForLines(cli, ['inspect', '--format', format, ...ids]));
    for (const project of projects) if (project.startsWith(namePrefix)) await removeResources(cli, project);
  }
}

async function removeResources(cli: string, project: string): Promise<number> {
  let count = 0;
  // Order matters: a network or volume can be removed only after the containers that use it.
  for (const { list, remove } of resourceCommands) {
    const ids = await runForLines(cli, [...list, '--quiet', '--filter', `label=${projectLabel}=${project}`]);
    if (ids === null) return count;
    if (ids.length > 0) await run(cli, [...remove, ...ids], { timeoutMs: commandTimeoutMs });
    count += ids.length;
  }
  return count;
}

/** Runs the CLI and returns its output lines. Returns null if the CLI is missing or its daemon is not running. */
async function runForLines(cli: string, args: readonly string[]): Promise<readonly string[] | null> {
  const { failed, stdout } = await run(cli, args, { timeoutMs: commandTimeoutMs });
  return failed ? null : stdout.split('\n').filter((line) => line !== '');
}
