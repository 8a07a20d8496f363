import { realpath } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter } from 'node:path';
import { isLinux } from '../base/systems/linux.ts';
import { explainBubblewrapFailure } from './bubblewrap-failure.ts';
import { type Lookup, systemLookup } from './network/dial.ts';
import { findExecutable } from './processes/search-path.ts';
import type { SandboxFactory } from './sandbox.ts';

export interface SandboxOptions {
  /** `require` works like `auto` here; the caller refuses to continue without a sandbox. */
  readonly mode: 'auto' | 'require' | 'off';
  readonly peerHome: string;
  /** The hosts that the user allows agents to reach: `host`, `*.host` or an IP address, with an optional `:port`. */
  readonly allowHosts: readonly string[];
  /** The name or path of bubblewrap. */
  readonly program?: string;
  /** The name or path of the sandbox-runtime executable. */
  readonly runtime?: string;
  readonly lookup?: Lookup;
}

export type OpenedSandboxes =
  | { readonly type: 'sandbox'; readonly sandboxes: SandboxFactory }
  /** No sandbox is available. `reason` includes the fix. */
  | { readonly type: 'none'; readonly reason: string };

/** The sandbox-runtime version that the tests run against. */
export const runtimeVersion = '0.0.84';
const runtimeInstallHint = `\`npm install -g @anthropic-ai/sandbox-runtime@${runtimeVersion}\``;

/** Probes which sandbox works on this PC. Prefers bubblewrap, because it hides more. */
export async function openSandboxes(options: SandboxOptions): Promise<OpenedSandboxes> {
  if (options.mode === 'off') return unavailable('switched off: `--sandbox auto` switches it on');
  if (!isLinux) return openRuntime(options);
  const bubblewrapResult = await openBubblewrap(options);
  if (bubblewrapResult.type === 'sandbox') return bubblewrapResult;
  const runtimeResult = await openRuntime(options);
  return runtimeResult.type === 'sandbox' ? runtimeResult : bubblewrapResult;
}

/** The peer's own PATH, which may differ from an agent's. */
const searchPath = (): readonly string[] => (process.env.PATH ?? '').split(delimiter);

const commonDeps = ({ peerHome, allowHosts, lookup = systemLookup }: SandboxOptions) => ({
  userHome: homedir(),
  peerHome,
  allowHosts,
  lookup,
});

async function openBubblewrap(options: SandboxOptions): Promise<OpenedSandboxes> {
  const program = await findExecutable(searchPath(), options.program ?? 'bwrap');
  if (program === null)
    return unavailable("bubblewrap is not installed: `sudo apt install bubblewrap`, or your system's way");
  const nsenter = await findExecutable([...searchPath(), '/usr/bin'], 'nsenter');
  if (nsenter === null)
    return unavailable("nsenter is not installed: `sudo apt install util-linux`, or your system's way");
  // Import lazily: the config parsers are slow to load, and most commands need no sandbox.
  const { Bubblewrap, probeBubblewrap } = await import('./bubblewrap.ts');
  const deps = { ...commonDeps(options), program, nsenter };
  const failure = await probeBubblewrap(deps);
  if (failure !== null) return unavailable(await explainBubblewrapFailure(failure));
  const open: SandboxFactory['open'] = (onDenied) => new Bubblewrap(deps, onDenied);
  return { type: 'sandbox', sandboxes: { name: 'bubblewrap', open } };
}

export async function openRuntime(options: SandboxOptions): Promise<OpenedSandboxes> {
  const executable = await findExecutable(searchPath(), options.runtime ?? 'srt');
  if (executable === null) return unavailable(`sandbox-runtime is not installed: ${runtimeInstallHint}`);
  const [{ RuntimeSandbox }, { probeRuntime }] = await Promise.all([
    import('./runtime/runtime.ts'),
    import('./runtime/probe.ts'),
  ]);
  const deps = { ...commonDeps(options), program: await realpath(executable), allowsServers: true };
  const failure = await probeRuntime(deps);
  if (failure !== null) return unavailable(`sandbox-runtime does not work here: ${failure}: try ${runtimeInstallHint}`);
  const open: SandboxFactory['open'] = (onDenied) => new RuntimeSandbox(deps, onDenied);
  return { type: 'sandbox', sandboxes: { name: 'sandbox-runtime', isInPlace: true, open } };
}

const unavailable = (reason: string): OpenedSandboxes => ({ type: 'none', reason });
