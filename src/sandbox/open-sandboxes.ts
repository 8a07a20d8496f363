import { realpath } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter } from 'node:path';
import { isLinux } from '../base/systems/linux.ts';
import { type Lookup, systemLookup } from './network/dial.ts';
import { programIn } from './processes/search-path.ts';
import type { Sandboxes } from './sandbox.ts';
import { whyNot } from './why-not.ts';

export interface SandboxOptions {
  /** `require` works like `auto` here; the caller refuses to continue without a sandbox. */
  readonly mode: 'auto' | 'require' | 'off';
  readonly peerHome: string;
  /** What the person allows agents to reach: `host`, `*.host`, each with or without `:port`, or addresses. */
  readonly allowHosts: readonly string[];
  /** The name or path of bubblewrap. */
  readonly program?: string;
  /** The name or path of sandbox-runtime's program. */
  readonly runtime?: string;
  readonly lookup?: Lookup;
}

export type OpenedSandboxes =
  | { readonly type: 'sandbox'; readonly sandboxes: Sandboxes }
  /** The reason includes the fix. */
  | { readonly type: 'none'; readonly reason: string };

/** The version of sandbox-runtime that the tests run. */
export const runtimeVersion = '0.0.84';
const runtimeInstall = `\`npm install -g @anthropic-ai/sandbox-runtime@${runtimeVersion}\``;

/** Finds out by a trial run whether this PC can confine agents. bubblewrap comes first, because it hides more. */
export async function openSandboxes(options: SandboxOptions): Promise<OpenedSandboxes> {
  if (options.mode === 'off') return none('switched off: `--sandbox auto` switches it on');
  if (!isLinux) return openRuntime(options);
  const first = await openBubblewrap(options);
  if (first.type === 'sandbox') return first;
  const second = await openRuntime(options);
  return second.type === 'sandbox' ? second : first;
}

/** The peer's own PATH: an agent's may differ. */
const searchPath = (): readonly string[] => (process.env.PATH ?? '').split(delimiter);

const partsOf = ({ peerHome, allowHosts, lookup = systemLookup }: SandboxOptions) => ({
  personHome: homedir(),
  peerHome,
  allowHosts,
  lookup,
});

async function openBubblewrap(options: SandboxOptions): Promise<OpenedSandboxes> {
  const program = await programIn(searchPath(), options.program ?? 'bwrap');
  if (program === null) return none("bubblewrap is not installed: `sudo apt install bubblewrap`, or your system's way");
  const nsenter = await programIn([...searchPath(), '/usr/bin'], 'nsenter');
  if (nsenter === null) return none("nsenter is not installed: `sudo apt install util-linux`, or your system's way");
  // Its parsers of settings take time to load, and most commands need no sandbox.
  const { Bubblewrap, probe } = await import('./bubblewrap.ts');
  const parts = { ...partsOf(options), program, nsenter };
  const failure = await probe(parts);
  if (failure !== null) return none(await whyNot(failure));
  const open: Sandboxes['open'] = (onDenied) => new Bubblewrap(parts, onDenied);
  return { type: 'sandbox', sandboxes: { name: 'bubblewrap', open } };
}

export async function openRuntime(options: SandboxOptions): Promise<OpenedSandboxes> {
  const found = await programIn(searchPath(), options.runtime ?? 'srt');
  if (found === null) return none(`sandbox-runtime is not installed: ${runtimeInstall}`);
  const [{ Runtime }, { probe }] = await Promise.all([import('./runtime/runtime.ts'), import('./runtime/probe.ts')]);
  const parts = { ...partsOf(options), program: await realpath(found), allowsServers: true };
  const failure = await probe(parts);
  if (failure !== null) return none(`sandbox-runtime does not work here: ${failure}: try ${runtimeInstall}`);
  const open: Sandboxes['open'] = (onDenied) => new Runtime(parts, onDenied);
  return { type: 'sandbox', sandboxes: { name: 'sandbox-runtime', isInPlace: true, open } };
}

const none = (reason: string): OpenedSandboxes => ({ type: 'none', reason });
