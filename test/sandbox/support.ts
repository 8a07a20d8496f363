import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openSandboxes, type SandboxOptions } from '../../src/sandbox/open-sandboxes.ts';
import type { AttemptPaths, LoginNeeds, OwnSandboxNeeds } from '../../src/sandbox/sandbox.ts';

/** Why the sandbox does not work on this machine, or null if it does. */
export async function whyNoSandbox(): Promise<string | null> {
  const opened = await openSandboxes({ mode: 'auto', peerHome: '/nowhere', allowHosts: [] });
  return opened.type === 'none' ? opened.reason : null;
}

export async function sandboxesFor(peerHome: string, options: Partial<SandboxOptions> = {}) {
  const opened = await openSandboxes({ mode: 'auto', peerHome, allowHosts: [], ...options });
  if (opened.type === 'none') throw new Error(opened.reason);
  return opened.sandboxes;
}

/** The folders of an attempt, as a workspace creates them. */
export function placesIn(
  peerHome: string,
  attempt = 'one',
): AttemptPaths & { readonly clone: string; readonly folder: string } {
  const root = join(peerHome, 'work', attempt);
  const [clone, folder, mirror] = [join(root, 'clone'), join(root, 'agent'), join(peerHome, 'mirrors', 'm')];
  for (const path of [clone, folder, mirror]) mkdirSync(path, { recursive: true });
  return {
    clone,
    folder,
    repositoryName: 'widgets',
    writableDirs: [folder],
    readableDirs: [mirror],
    stateDir: join(root, 'sandbox'),
  };
}

/** The login of a made-up CLI, which keeps `login.json` in `folder`, or else a token in the variable TOKEN. */
export const loginIn = (folder: string | null, changes: Partial<OwnSandboxNeeds> = {}): LoginNeeds => ({
  folder,
  credentialsFileName: 'login.json',
  names: { program: 'An agent', key: 'AGENT_KEY' },
  token: { variable: 'TOKEN', fdVariable: 'TOKEN_FD' },
  ownSandbox: {
    obeysVariable: () => false,
    privateEnv: { TOKEN: 'a token' },
    hasFileTools: true,
    skippedCommands: [],
    scripts: {},
    cliMounts: [],
    agentMounts: [],
    pinnedFolders: [],
    ...changes,
  },
});

/** Writes a script that stands for an agent's CLI. As a wrapper script, it has the user's programs on its PATH. */
export function writeCli(folder: string, script: string): { readonly file: string; readonly args: readonly string[] } {
  const file = join(folder, `cli-${crypto.randomUUID()}`);
  writeFileSync(file, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { file, args: [] };
}
