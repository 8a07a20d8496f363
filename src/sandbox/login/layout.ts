/** What an executor must know about the login's sandbox. `login-sandbox.ts` describes that sandbox. */
import { relayedPrefix } from './relay/protocol.ts';

type Variables = Readonly<Record<string, string>>;

/** The CLI's home. The agent's commands have another one. */
export const loginHome = '/run/issue-mesh/login';

/** The only folder on the CLI's PATH. Each program in it runs in the agent's sandbox. */
export const relayBin = '/run/issue-mesh/relay/bin';

/** Runs its only argument as a command line of bash, in the agent's sandbox. */
export const relayShell = `${relayBin}/shell`;

/** The CLI's copy of the script that gives commands the shell of the tests. */
export const commandsEnvFile = '/run/issue-mesh/relay/env.sh';

/** Set while a wrapper script starts the CLI. */
export const wrapperVariable = 'ISSUE_MESH_WRAPPER';

/**
 * The variables that decide which code runs beside the login. A CLI that takes variables from a repository's settings
 * must keep these, because the repository's values may name files that the agent can write.
 */
export const loginVariables = {
  HOME: loginHome,
  PATH: relayBin,
  SHELL: `${relayBin}/bash`,
  CLAUDE_ENV_FILE: commandsEnvFile,
  LD_PRELOAD: '',
  LD_AUDIT: '',
  LD_LIBRARY_PATH: '',
  [wrapperVariable]: '',
} as const satisfies Variables;

/** Renames variables so that only the programs behind the relay obey them. */
export const toRelayed = (variables: Variables): Variables =>
  Object.fromEntries(Object.entries(variables).map(([name, value]) => [relayedPrefix + name, value]));
