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
  readonly lookup?: Lookup;
}

export type OpenedSandboxes =
  | { readonly type: 'sandbox'; readonly sandboxes: Sandboxes }
  /** The reason includes the fix. */
  | { readonly type: 'none'; readonly reason: string };

/** Finds out by a trial run whether this PC can confine agents. */
export async function openSandboxes(options: SandboxOptions): Promise<OpenedSandboxes> {
  const { mode, peerHome, allowHosts, program = 'bwrap', lookup = systemLookup } = options;
  if (mode === 'off') return none('switched off: `--sandbox auto` switches it on');
  if (!isLinux) return none(`there is none for this system: run the peer on Linux`);
  // Use the peer's own PATH: an agent's may differ.
  const path = (process.env.PATH ?? '').split(delimiter);
  const found = await programIn(path, program);
  if (found === null) return none("bubblewrap is not installed: `sudo apt install bubblewrap`, or your system's way");
  const nsenter = await programIn([...path, '/usr/bin'], 'nsenter');
  if (nsenter === null) return none("nsenter is not installed: `sudo apt install util-linux`, or your system's way");
  // Its parsers of settings take time to load, and most commands need no sandbox.
  const { Bubblewrap, probe } = await import('./bubblewrap.ts');
  const parts = { program: found, nsenter, personHome: homedir(), peerHome, allowHosts, lookup };
  const failure = await probe(parts);
  if (failure !== null) return none(await whyNot(failure));
  const open: Sandboxes['open'] = (onDenied) => new Bubblewrap(parts, onDenied);
  return { type: 'sandbox', sandboxes: { name: 'bubblewrap', open } };
}

const none = (reason: string): OpenedSandboxes => ({ type: 'none', reason });
