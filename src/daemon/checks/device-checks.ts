/** Whether the devices of the setting `allowDevices` can be used. */

import { randomUUID } from 'node:crypto';
import { statSync } from 'node:fs';
import { sanitizeLine } from '../../base/console-text.ts';
import { launch } from '../../base/processes/launcher.ts';
import {
  type DeviceName,
  DeviceNames,
  type DeviceNode,
  findDeviceNodes,
  findUsableNodes,
  isDeviceSpecialty,
} from '../../base/systems/devices.ts';
import { configAddCommand } from '../../base/user-input/config-command.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { runWithTimeLimits } from '../../sandbox/limits/time-limits.ts';
import { buildAgentEnvironment } from '../../sandbox/processes/environment.ts';
import type { SandboxFactory } from '../../sandbox/sandbox.ts';
import { badFinding, type Finding, goodFinding, warningFinding } from './finding.ts';
import { openProbeAttempt } from './probe-attempt.ts';
import { selfTestStepTimeoutMs } from './self-test.ts';

interface DeviceOptions {
  readonly allowDevices: readonly DeviceName[];
  readonly specialties: readonly string[];
  readonly sandbox: string | null;
}

/** A missing node is only a warning, because its driver may load after the peer has started. */
export async function checkDevices(options: DeviceOptions): Promise<readonly Finding[]> {
  const { allowDevices: kinds, specialties, sandbox } = options;
  const offered = new Set([...specialties, ...kinds.filter(isDeviceSpecialty)]);
  if (offered.size > Limits.specialties)
    return [
      badFinding(`with its devices, this PC has ${offered.size} specialties, and the limit is ${Limits.specialties}`),
    ];
  const nodes = findDeviceNodes(kinds);
  const absent = kinds.filter((kind) => nodes.every((node) => node.kind !== kind));
  // Only MIG needs these nodes, and most of them are for root.
  const closed = nodes.filter(({ mayOpen, path }) => !mayOpen && !path.startsWith('/dev/nvidia-caps/'));
  const onlyClaimed = DeviceNames.filter(
    (kind) => isDeviceSpecialty(kind) && specialties.includes(kind) && !kinds.includes(kind),
  ).filter((kind) => sandbox !== 'off' || findUsableNodes([kind]).length === 0);
  return [
    ...onlyClaimed.map(
      (kind) =>
        `this PC claims the specialty ${kind}, but its agents and tests can use no such device: if it has one, run \`${configAddCommand('allowDevices', [kind])}\` instead`,
    ),
    ...absent.map((kind) => `allowDevices has ${kind}, but this PC has no such device now: check its driver`),
    ...(await Promise.all(closed.map(explainClosedNode))),
  ].map((text) => warningFinding(sanitizeLine(text)));
}

async function explainClosedNode({ path }: DeviceNode): Promise<string> {
  const { gid } = statSync(path);
  const group = (await launch('getent', ['group', `${gid}`])).stdout.split(':')[0] || `${gid}`;
  const fix =
    gid === 0
      ? 'give it another group with a udev rule, and join that group'
      : `run \`sudo usermod -aG ${group} $USER\`, and restart the PC`;
  return `you may not open ${path}, which belongs to the group ${group}: ${fix}`;
}

/** Prints each argument that it can open. Opening a missing path for writing would create a file. */
const openScript = 'for node; do [ -c "$node" ] && (: <> "$node") 2> /dev/null && echo "$node"; done';

/** Opens each node as a task's command would. A service's or a container's rules can forbid that, whatever its mode says. */
export async function probeDevices(sandboxes: SandboxFactory): Promise<readonly Finding[]> {
  const paths = findUsableNodes(sandboxes.allowDevices ?? []).map(({ path }) => path);
  if (paths.length === 0) return [];
  await using attempt = await openProbeAttempt(sandboxes);
  const command = await attempt.sandbox.confine(
    {
      file: '/bin/sh',
      args: ['-c', openScript, 'sh', ...paths],
      cwd: attempt.paths.clone,
      env: buildAgentEnvironment(attempt.tmpDir),
      processTag: randomUUID(),
      stdin: '/dev/null',
    },
    { readablePaths: [], writablePaths: [], hosts: [] },
    attempt.paths,
  );
  const limits = { wallMs: selfTestStepTimeoutMs, idleMs: selfTestStepTimeoutMs };
  const opened = new Set<string>();
  await runWithTimeLimits(command, limits, new AbortController().signal, (line) => void opened.add(line));
  const closed = paths.filter((path) => !opened.has(path));
  return [
    closed.length === 0
      ? goodFinding(`agents and tests can open ${paths.join(' ')}`)
      : badFinding(
          `agents and tests cannot open ${closed.join(' ')}, although its permissions allow it: check the driver`,
        ),
  ];
}
