// @module-tag slow
// @module-tag ci

import { existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { shellQuote } from '../../src/base/console-text.ts';
import type { DeviceName } from '../../src/base/systems/devices.ts';
import { relayShell } from '../../src/sandbox/login/layout.ts';
import { supervise } from '../../src/sandbox/processes/supervised.ts';
import type { LoginNeeds } from '../../src/sandbox/sandbox.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import { useFolder } from '../agents/support.ts';
import { loginIn, placesIn, sandboxesFor, whyNoSandbox, writeCli } from './support.ts';

const reason = await whyNoSandbox();

const nvidia = ['nvidia0', 'nvidia1', 'nvidiactl', 'nvidia-uvm', 'nvidia-uvm-tools', 'nvidia-caps/nvidia-cap2'];
const jetson = ['nvmap', 'nvgpu/igpu0/ctrl', 'nvhost-gpu', 'nvhost-ctrl-gpu'];
const computeNodes = [...nvidia, ...jetson, 'kfd', 'dri/renderD128', 'dxg'];
const allNodes = [...computeNodes, 'kvm', 'nvidia-modeset', 'dri/card0', 'fb0', 'nvhost-vi'];
const look = `for node in ${allNodes.join(' ')}; do head -c 1 /dev/$node > /dev/null 2>&1 && echo $node; done`;

describe.skipIf(reason !== null)(reason ?? 'the devices of a sandbox', () => {
  const folder = useFolder();
  const root = (): string => join(folder.path, 'pc');
  const link = (path: string, target: string): void => {
    mkdirSync(dirname(join(root(), path)), { recursive: true });
    symlinkSync(target, join(root(), path));
  };
  /** /dev/zero plays each node. */
  const addNodes = (names: readonly string[]): void => {
    for (const name of names) link(`dev/${name}`, '/dev/zero');
  };
  beforeEach(() => mkdirSync(root()) ?? undefined);
  afterEach(() => void vi.unstubAllEnvs());

  async function open(allowDevices: readonly DeviceName[]) {
    const peerHome = join(folder.path, 'peer');
    const sandbox = (await sandboxesFor(peerHome, { allowDevices, deviceRoot: root() })).open(() => {});
    onTestFinished(() => sandbox.close());
    const run = async (script: string, more: { isAgent?: true; login?: LoginNeeds } = {}) => {
      const [cli, paths] = [writeCli(folder.path, script), placesIn(peerHome)];
      const env = { PATH: `${dirname(process.execPath)}:/usr/bin:/bin` };
      const command = { ...cli, cwd: paths.clone, env, processTag: crypto.randomUUID(), stdin: '/dev/null' };
      const needs = { readablePaths: [cli.file], writablePaths: [], hosts: [], ...more };
      const lines: string[] = [];
      await (await supervise(await sandbox.confine(command, needs, paths), (line) => lines.push(line))).done;
      return lines;
    };
    return { sandbox, run };
  }

  it.for<[DeviceName[], string[]]>([
    [[], []],
    [['gpu'], computeNodes],
    [['kvm'], ['kvm']],
  ])('with %j, the agent and the checks can read only their nodes', async ([kinds, expected]) => {
    addNodes(allNodes);
    const { run } = await open(kinds);
    expect(await run(look, { isAgent: true })).toEqual(expected);
    expect(await run(look)).toEqual(expected);
  });

  it('are those that exist when a command starts, and none during a setup with further hosts', async () => {
    const { sandbox, run } = await open(['gpu']);
    expect(await run(look)).toEqual([]);
    addNodes(['kfd']);
    const runLook = () => run(look);
    expect(await sandbox.publicAccess?.during(runLook, () => {})).toEqual([]);
    expect(await run(look)).toEqual(['kfd']);
  });

  it("reach a subscriber's commands, and not the sandbox of the login", async () => {
    addNodes(nvidia);
    writeFiles(root(), { 'sys/module/nvidia/initstate': 'live\n' });
    vi.stubEnv('CUDA_VISIBLE_DEVICES', '1');
    const script = `${look}; cat /sys/module/nvidia/initstate 2> /dev/null; echo "[$CUDA_VISIBLE_DEVICES]"`;
    const { run } = await open(['gpu']);
    const lines = await run(`${script}\n${relayShell} ${shellQuote(script)}`, { login: loginIn(null) });
    expect(lines).toEqual(['[]', ...nvidia, 'live', '[1]']);
  });

  it("come with the card's part of /sys, and not with that of the network", async () => {
    addNodes(['dri/renderD128']);
    writeFiles(root(), {
      'sys/devices/pci0/card/vendor': 'intel\n',
      'sys/devices/pci0/card/drm/renderD128/dev': '',
      'sys/devices/pci0/lan/net/eth0/address': 'private\n',
      'sys/module/nvidia/initstate': 'of another card\n',
    });
    link('sys/class/drm/renderD128', '../../devices/pci0/card/drm/renderD128');
    link('sys/devices/pci0/card/drm/renderD128/device', '../../../card');
    link('sys/bus/pci/devices/lan', '../../../devices/pci0/lan');
    const { run } = await open(['gpu']);
    const files = 'class/drm/renderD128/device/vendor bus/pci/devices/lan/net/eth0/address module/nvidia/initstate';
    expect(await run(`cd /sys && cat ${files} 2> /dev/null`)).toEqual(['intel']);
  });

  it.for([
    ['kfd', ['HIP_VISIBLE_DEVICES', 'CUDA_VISIBLE_DEVICES', 'GPU_DEVICE_ORDINAL']],
    ['dxg', ['HSA_ENABLE_DXG_DETECTION', 'HIP_VISIBLE_DEVICES', 'HSA_OVERRIDE_GFX_VERSION', 'GPU_DEVICE_ORDINAL']],
  ] as const)('of an AMD card at %s come with the variables of ROCm', async ([node, names]) => {
    addNodes([node]);
    for (const name of names) vi.stubEnv(name, '1');
    expect(await (await open(['gpu'])).run(`printenv ${names.join(' ')}`)).toEqual(names.map(() => '1'));
  });

  it('come with no library folder that an agent could fill', async () => {
    addNodes(nvidia);
    vi.stubEnv('LD_LIBRARY_PATH', '/opt/cuda/lib64::lib:');
    expect(await (await open(['gpu'])).run('echo "$LD_LIBRARY_PATH"')).toEqual(['/opt/cuda/lib64']);
    expect(await (await open([])).run('echo "[$LD_LIBRARY_PATH]"')).toEqual(['[]']);
  });

  it('include the node that NVIDIA makes only at its first use', async () => {
    addNodes(['nvidia0']);
    const calls = join(folder.path, 'calls');
    const { file } = writeCli(folder.path, `echo "$@" >> ${calls}; ln -s /dev/zero ${root()}/dev/nvidia-uvm`);
    link('bin/nvidia-modprobe', file);
    vi.stubEnv('PATH', `${root()}/bin:${process.env.PATH}`);
    const { run } = await open(['gpu']);
    expect(existsSync(calls)).toBe(false);
    expect(await run(look)).toEqual(['nvidia0', 'nvidia-uvm']);
    await run(look);
    expect(readFileSync(calls, 'utf8')).toBe('-u -c=0\n');
  });
});
