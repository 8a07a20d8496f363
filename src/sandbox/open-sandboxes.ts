import { realpath } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter } from 'node:path';
import { isLinux } from '../base/systems/linux.ts';
import { isMac } from '../base/systems/macos.ts';
import type { BubblewrapDeps } from './bubblewrap.ts';
import { explainBubblewrapFailure, explainMissingDns } from './bubblewrap-failure.ts';
import { type Lookup, systemLookup } from './network/dial.ts';
import { findExecutable } from './processes/search-path.ts';
import type { SandboxFactory } from './sandbox.ts';

export interface SandboxOptions extends Pick<BubblewrapDeps, 'allowHosts' | 'allowDevices' | 'deviceRoot'> {
  /** Only `off` matters here. The caller decides what happens without a sandbox. Null if the user has not chosen. */
  readonly mode: 'auto' | 'require' | 'off' | null;
  readonly peerHome: string;
  readonly bubblewrapExecutable?: string;
  readonly runtimeExecutable?: string;
  readonly lookup?: Lookup;
}

export type OpenSandboxesResult =
  /** `weakness` says what this sandbox lacks that this system could have, and how to fix it. */
  | { readonly type: 'sandbox'; readonly sandboxes: SandboxFactory; readonly weakness?: string }
  /** No sandbox is available. `reason` says why, and how to fix it. */
  | { readonly type: 'none'; readonly reason: string };

/** The sandbox-runtime version that the tests run against. */
export const sandboxRuntimeVersion = '0.0.84';
const runtimeInstallHint = `\`npm install -g @anthropic-ai/sandbox-runtime@${sandboxRuntimeVersion}\``;

/**
 * Probes which sandbox works on this PC. Prefers bubblewrap to sandbox-runtime, because bubblewrap hides more of the
 * PC.
 */
export async function openSandboxes(options: SandboxOptions): Promise<OpenSandboxesResult> {
  if (options.mode === 'off') return noSandboxResult('the sandbox is switched off: `--sandbox auto` switches it on');
  if (!isLinux) return openRuntime(options);
  const bubblewrapResult = await openBubblewrap(options);
  if (bubblewrapResult.type === 'sandbox') return bubblewrapResult;
  const runtimeResult = await openRuntime(options);
  if (runtimeResult.type === 'none') return bubblewrapResult;
  const losses = "hides less of this PC, and cannot use a subscription's stored login";
  return {
    ...runtimeResult,
    weakness: `sandbox-runtime replaces bubblewrap, but ${losses}: ${bubblewrapResult.reason}`,
  };
}

/** Returns the folders in the peer's PATH, which may differ from an agent's PATH. */
const peerPathFolders = (): readonly string[] => (process.env.PATH ?? '').split(delimiter);

const commonDeps = ({ peerHome, allowHosts, lookup = systemLookup }: SandboxOptions) => ({
  userHome: homedir(),
  peerHome,
  allowHosts,
  lookup,
});

const installCommands = { apt: 'install', dnf: 'install', zypper: 'install', pacman: '-S', apk: 'add' };

async function adviseOnPackage(name: string): Promise<string> {
  for (const [manager, verb] of Object.entries(installCommands))
    if ((await findExecutable(peerPathFolders(), manager)) !== null) return `\`sudo ${manager} ${verb} ${name}\``;
  return `install the package ${name}`;
}

async function openBubblewrap(options: SandboxOptions): Promise<OpenSandboxesResult> {
  const bwrapPath = await findExecutable(peerPathFolders(), options.bubblewrapExecutable ?? 'bwrap');
  if (bwrapPath === null) return noSandboxResult(`bubblewrap is not installed: ${await adviseOnPackage('bubblewrap')}`);
  const nsenter = await findExecutable([...peerPathFolders(), '/usr/bin'], 'nsenter');
  if (nsenter === null) return noSandboxResult(`nsenter is not installed: ${await adviseOnPackage('util-linux')}`);
  // Import lazily: the module depends on TOML and YAML parsers that are slow to load, and most commands need no
  // sandbox.
  const { Bubblewrap, probeBubblewrap } = await import('./bubblewrap.ts');
  const { NetworkNamespace } = await import('./network/namespace.ts');
  const { withDownloadFilter } = await import('./network/npm/with-download-filter.ts');
  const deps = { ...options, ...commonDeps(options), bwrapPath, nsenter };
  const probed = await probeBubblewrap(deps);
  if (typeof probed === 'string') return noSandboxResult(await explainBubblewrapFailure(probed));
  const open: SandboxFactory['open'] = (onDenied) => {
    NetworkNamespace.prepare(bwrapPath);
    return withDownloadFilter(new Bubblewrap(deps, onDenied), deps, onDenied);
  };
  return {
    type: 'sandbox',
    sandboxes: { name: 'bubblewrap', open },
    ...(!probed.hasDns && { weakness: explainMissingDns() }),
  };
}

export async function openRuntime(options: SandboxOptions): Promise<OpenSandboxesResult> {
  const executable = await findExecutable(peerPathFolders(), options.runtimeExecutable ?? 'srt');
  if (executable === null) return noSandboxResult(`sandbox-runtime is not installed: ${runtimeInstallHint}`);
  const [{ RuntimeSandbox }, { probeRuntime }, { withDownloadFilter }] = await Promise.all([
    import('./runtime/runtime.ts'),
    import('./runtime/probe.ts'),
    import('./network/npm/with-download-filter.ts'),
  ]);
  const deps = { ...commonDeps(options), runtimePath: await realpath(executable), allowsServers: true, isMac };
  const failure = await probeRuntime(deps);
  if (failure !== null)
    return noSandboxResult(`sandbox-runtime does not work here: ${failure}: try ${runtimeInstallHint}`);
  const open: SandboxFactory['open'] = (onDenied) =>
    withDownloadFilter(new RuntimeSandbox(deps, onDenied), deps, onDenied);
  return { type: 'sandbox', sandboxes: { name: 'sandbox-runtime', isInPlace: true, open } };
}

const noSandboxResult = (reason: string): OpenSandboxesResult => ({ type: 'none', reason });
