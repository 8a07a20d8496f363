/** The hardware that the setting `allowDevices` can give to agents and checks. A kind of device is one row. */
import { accessSync, constants, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { globThroughLinks } from '../files/glob.ts';

export interface Driver {
  /** Globs for its nodes in /dev. Never list one that drives a display, such as `dri/card0` or `nvidia-modeset`. */
  readonly nodes: readonly string[];
  /** Globs for the parts of /sys that its libraries read. The whole folder would show MAC addresses and serial numbers. */
  readonly systemFiles?: readonly string[];
  /** The variables of the peer that its libraries read. */
  readonly variables?: readonly string[];
  /** Set if its nodes suggest a card for computing. Nearly every laptop has a render node. */
  readonly isForComputing?: true;
  /** A node that may be missing after a boot, and the command with which the driver's libraries make it outside a sandbox. */
  readonly lateNode?: { readonly name: string; readonly command: readonly [string, ...string[]] };
}

interface DeviceKind {
  readonly drivers: readonly Driver[];
  /** Set if the PC offers a specialty of the kind's name while one of its nodes can be opened. */
  readonly isSpecialty?: true;
  /** Set if programs share its memory, so that two runs of tests could make each other fail. */
  readonly needsTurns?: true;
}

const processorFiles = 'devices/system/{cpu,memory,node}';
const cudaVariables = ['CUDA_VISIBLE_DEVICES', 'CUDA_DEVICE_ORDER', 'CUDA_HOME', 'CUDA_PATH', 'LD_LIBRARY_PATH'];
/** HIP selects its cards by CUDA's variable too. */
const rocmVariables = [
  'ROCR_VISIBLE_DEVICES',
  'HIP_VISIBLE_DEVICES',
  'CUDA_VISIBLE_DEVICES',
  'GPU_DEVICE_ORDINAL',
  'HSA_OVERRIDE_GFX_VERSION',
  'ROCM_PATH',
];

const table = {
  gpu: {
    isSpecialty: true,
    needsTurns: true,
    drivers: [
      // NVIDIA
      {
        nodes: ['nvidia[0-9]*', 'nvidiactl', 'nvidia-uvm', 'nvidia-uvm-tools', 'nvidia-caps/*'],
        systemFiles: ['module/nvidia*', 'bus/pci/devices', 'bus/pci/drivers/nvidia/*:*', processorFiles],
        variables: cudaVariables,
        isForComputing: true,
        lateNode: { name: 'nvidia-uvm', command: ['nvidia-modprobe', '-u', '-c=0'] },
      },
      // A Jetson needs these beside NVIDIA's usual nodes. Its other `nvhost-` nodes are for cameras and video.
      { nodes: ['nvmap', 'nvgpu/igpu0/*', 'nvhost-ctrl', 'nvhost-*gpu'], variables: cudaVariables },
      // AMD's ROCm
      {
        nodes: ['kfd'],
        systemFiles: ['module/amdgpu', 'class/kfd', 'devices/virtual/kfd', processorFiles],
        variables: rocmVariables,
        isForComputing: true,
      },
      // AMD and Intel. Without these files, Mesa silently computes in software.
      {
        nodes: ['dri/renderD*'],
        systemFiles: ['dev/char', 'class/drm', 'class/drm/renderD*/device', 'bus/pci/devices'],
      },
      // WSL keeps its libraries below /usr, which every sandbox has. ROCm 7.2 finds no card there without the last variable.
      { nodes: ['dxg'], variables: [...cudaVariables, ...rocmVariables, 'HSA_ENABLE_DXG_DETECTION'] },
    ],
  },
  kvm: { drivers: [{ nodes: ['kvm'] }] },
} as const satisfies Record<string, DeviceKind>;

export type DeviceName = keyof typeof table;
export const deviceKinds: Readonly<Record<DeviceName, DeviceKind>> = table;
export const DeviceNames = Object.keys(table) as readonly DeviceName[];

export interface DeviceNode {
  readonly kind: DeviceName;
  readonly driver: Driver;
  /** Such as `/dev/nvidia0`. */
  readonly path: string;
  /** Whether this user may read and write it. Really opening it would wake a sleeping card. */
  readonly mayOpen: boolean;
}

function mayOpen(path: string): boolean {
  try {
    accessSync(path, constants.R_OK | constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Lists the nodes that exist now. A driver may load after the peer has started, and a card may be unplugged. */
export const findDeviceNodes = (kinds: readonly DeviceName[], root = '/'): readonly DeviceNode[] =>
  [...new Set(kinds)].flatMap((kind) =>
    deviceKinds[kind].drivers.flatMap((driver) =>
      globThroughLinks(join(root, 'dev'), driver.nodes)
        .filter((path) => statSync(path, { throwIfNoEntry: false })?.isCharacterDevice())
        .toSorted()
        .map((path) => ({ kind, driver, path: `/${relative(root, path)}`, mayOpen: mayOpen(path) })),
    ),
  );

export const findUsableNodes = (kinds: readonly DeviceName[], root = '/'): readonly DeviceNode[] =>
  findDeviceNodes(kinds, root).filter((node) => node.mayOpen);

export const isDeviceSpecialty = (name: string): boolean =>
  DeviceNames.some((kind) => kind === name && deviceKinds[kind].isSpecialty);

export const listDeviceSpecialties = (kinds: readonly DeviceName[]): readonly string[] =>
  [...new Set(findUsableNodes(kinds).map(({ kind }) => kind))].filter(isDeviceSpecialty);

export const listDeviceVariables = (kinds: readonly DeviceName[]): readonly string[] => [
  ...new Set(kinds.flatMap((kind) => deviceKinds[kind].drivers.flatMap(({ variables = [] }) => variables))),
];
