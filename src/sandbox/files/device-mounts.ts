/** Gives one command the devices that the user allows, with what their libraries read. */
import { delimiter, isAbsolute, join, relative } from 'node:path';
import { globThroughLinks } from '../../base/files/glob.ts';
import { realpathOrNull } from '../../base/files/inspect.ts';
import type { Environment } from '../../base/process-context.ts';
import { launch } from '../../base/processes/launcher.ts';
import { type DeviceName, type DeviceNode, findUsableNodes } from '../../base/systems/devices.ts';
import type { Mount } from './mount.ts';

export interface DeviceAccess {
  readonly mounts: readonly Mount[];
  readonly variables: Readonly<Record<string, string>>;
}

/** `root` is the folder that holds `dev` and `sys`. */
export async function openDevices(kinds: readonly DeviceName[], env: Environment, root = '/'): Promise<DeviceAccess> {
  await createLateNodes(findUsableNodes(kinds, root));
  const nodes = findUsableNodes(kinds, root);
  const drivers = [...new Set(nodes.map(({ driver }) => driver))];
  const globs = drivers.flatMap(({ systemFiles = [] }) => systemFiles);
  // Many entries of /sys are links into /sys/devices, and libraries follow them to the card's own folder.
  const folders = new Set(globThroughLinks(join(root, 'sys'), globs).flatMap((path) => realpathOrNull(path) ?? []));
  const names = drivers.flatMap(({ variables = [] }) => variables);
  return {
    mounts: [
      ...nodes.map(({ path }): Mount => ({ type: 'device', path, source: join(root, path) })),
      ...[...folders].map((source): Mount => ({ type: 'read-only', path: `/${relative(root, source)}`, source })),
    ],
    variables: Object.fromEntries(
      names.flatMap((name) => (env[name] === undefined ? [] : [[name, toSafeValue(name, env[name])]])),
    ),
  };
}

/** A library would make the node itself, but in a sandbox its helper has no rights. If this fails, CUDA reports that. */
async function createLateNodes(nodes: readonly DeviceNode[]): Promise<void> {
  for (const late of new Set(nodes.flatMap(({ driver }) => driver.lateNode ?? []))) {
    const [program, ...args] = late.command;
    if (!nodes.some(({ path }) => path === `/dev/${late.name}`)) await launch(program, args);
  }
}

/**
 * The programs that build the sandbox get these variables too, and start in the clone. An empty or relative entry, as in
 * `/opt/cuda/lib64:`, would make them load a library that the agent has written.
 */
const toSafeValue = (name: string, value: string): string =>
  name === 'LD_LIBRARY_PATH' ? value.split(delimiter).filter(isAbsolute).join(delimiter) : value;
