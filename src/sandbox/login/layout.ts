/** What an executor must know about the login's sandbox. `login-sandbox.ts` describes that sandbox. */
import { relayedPrefix } from './relay/protocol.ts';

/** The CLI's home. The agent's commands have another one. */
export const loginHome = '/run/issue-mesh/login';

/** Where the CLI finds the owner's folder with the credentials. The CLI's own settings and conversations lie elsewhere. */
export const loginMountPath = `${loginHome}/login`;

/** The only folder on the CLI's PATH. Each program in it runs in the agent's sandbox. */
export const relayBin = '/run/issue-mesh/relay/bin';

/** Runs its only argument as a command line of bash, in the agent's sandbox. */
export const relayShell = `${relayBin}/shell`;

/** Set while a wrapper script starts the CLI. */
export const wrapperVariable = 'ISSUE_MESH_WRAPPER';

/** Returns the name under which only the programs behind the relay obey a variable. */
export const toRelayedName = (name: string): string => relayedPrefix + name;

export const toRelayed = (variables: Readonly<Record<string, string>>): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(variables).map(([name, value]) => [toRelayedName(name), value]));
