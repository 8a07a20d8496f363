import { access, readdir } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { cliProfiles } from '../base/agents/profiles.ts';
import { isFile } from '../base/files/inspect.ts';
import type { Environment } from '../base/process-context.ts';
import { secretsInVariable } from '../base/secrets/values.ts';
import { configAddCommand } from '../base/user-input/config-command.ts';
import { findTools, type Tools } from './files/tools.ts';
import { exceptWithin, isWithin } from './files/visible-files.ts';
import type { ProcessLimits } from './limits/limits.ts';
import { anyPublicHost } from './network/allow-list.ts';
import type { SandboxPermissions } from './permissions.ts';
import { certificateVariables } from './processes/environment.ts';
import { prepareSupervisor } from './processes/supervised.ts';
import { type SandboxFactory, withConfine } from './sandbox.ts';

const allowPathText = (path: string): string =>
  `run \`${configAddCommand('allowPaths', [path])}\` and \`peer restart\``;

/** The settings in config.json for what agents may access and how much of this PC they may use. */
export interface SharingSettings extends Pick<SandboxPermissions, 'passEnv' | 'allowPaths'> {
  readonly allowHosts?: readonly string[];
  readonly limits: ProcessLimits;
}

/**
 * Wraps a sandbox factory so that every command gets the paths and variables that the user shares, and this PC's CA
 * certificates. Every command also gets the resource limits.
 */
export async function withSharedAccess(
  sandboxes: SandboxFactory,
  settings: SharingSettings,
  env: Environment,
): Promise<SandboxFactory> {
  const passedEnv = settings.passEnv.flatMap((name) => (env[name] === undefined ? [] : [[name, env[name]] as const]));
  const paths = settings.allowPaths.map((path) => path.replace(/^~(?=\/)/, homedir()));
  const readablePaths = await filterExisting([...paths, ...certificateVariables.flatMap((name) => env[name] ?? [])]);
  const passesSecrets = passedEnv.some(([name, value]) => secretsInVariable(name, value).length > 0);
  return {
    ...sandboxes,
    passesSecrets,
    open: (onDenied) => {
      const sandbox = sandboxes.open(onDenied);
      prepareSupervisor(settings.limits);
      let hasNamedScripts = sandboxes.name === null;
      const shared = withConfine(sandbox, async (command, needs, attemptPaths) => {
        if (needs.isAgent === true && !hasNamedScripts) {
          hasNamedScripts = true;
          const tools = await findTools({ PATH: command.env.PATH }, homedir());
          for (const text of await explainSecretScripts(tools, [...needs.readablePaths, ...readablePaths]))
            onDenied(text);
        }
        const passed = passedEnv.filter(([name]) => needs.passedNamePattern?.test(name) ?? true);
        return sandbox.confine(
          { ...command, env: { ...Object.fromEntries(passed), ...command.env }, limits: settings.limits },
          { ...needs, readablePaths: [...needs.readablePaths, ...readablePaths] },
          attemptPaths,
        );
      });
      return { ...shared, passesSecrets, allowsEveryHost: settings.allowHosts?.includes(anyPublicHost) };
    },
  };
}

/** Says which scripts a sandbox with these `readablePaths` hides because of their tokens. */
export async function explainSecretScripts({ secretScripts }: Tools, readablePaths: readonly string[]) {
  const { hiddenPaths } = await exceptWithin({ roots: [], hiddenPaths: secretScripts }, readablePaths);
  return hiddenPaths.map(
    (path) => `the sandbox hides ${path}, because it contains a token: if agents may read it, ${allowPathText(path)}`,
  );
}

async function filterExisting(paths: readonly string[]): Promise<readonly string[]> {
  const results = await Promise.all(
    [...new Set(paths)].map((path) =>
      access(path).then(
        () => path,
        () => null,
      ),
    ),
  );
  return results.filter((path) => path !== null);
}

/**
 * Paths with credentials, relative to the user's home. Hints never suggest adding these to `allowPaths`, because hints
 * are derived from the output of untrusted code.
 */
const credentialPaths = [
  '.ssh',
  '.gnupg',
  '.netrc',
  '.git-credentials',
  '.config/gh',
  '.npmrc',
  '.pypirc',
  '.docker',
  '.aws',
  '.azure',
  '.kube',
  '.config/gcloud',
  ...cliProfiles.map(({ configFolder }) => configFolder),
  ...cliProfiles.flatMap((cli) => (cli.isMcpServersFileInHome ? cli.mcpServersFile : [])),
  '.issue-mesh',
];

const extractPaths = (line: string, folder: string): readonly string[] =>
  line
    .split(`${folder}/`)
    .slice(1)
    .flatMap((suffix) => /^[^\s:;,'"`()<>]*[^\s:;,'"`()<>.]/.exec(suffix) ?? [])
    .map((name) => join(folder, name));

/** Returns a hint if the agent's output mentions a path in the user's home that the sandbox hides, otherwise null. */
export async function explainUnsharedHomePath(
  output: readonly string[],
  visiblePaths: readonly string[],
): Promise<string | null> {
  const path = await findUnsharedHomePath(output, visiblePaths);
  return path && `the sandbox hides ${path}: if the agent needs it, ${allowPathText(path)}`;
}

/** Searches the output for paths in the user's home. Returns the first path that the sandbox hides, or null. */
export async function findUnsharedHomePath(
  output: readonly string[],
  visiblePaths: readonly string[],
): Promise<string | null> {
  const home = homedir();
  const credentials = credentialPaths.map((name) => join(home, name));
  // A partly visible folder does not count as hidden: the output may refer to the visible part.
  const isHidden = (path: string): boolean =>
    !visiblePaths.some((candidate) => isWithin(path, candidate) || isWithin(candidate, path));
  const mentionedPaths = output.flatMap((line) => extractPaths(line, home));
  const [path] = await filterExisting(
    mentionedPaths.filter(
      (candidate) =>
        isHidden(candidate) &&
        !credentials.some((credential) => isWithin(candidate, credential) || isWithin(credential, candidate)),
    ),
  );
  return path ?? null;
}

/**
 * Returns a hint if the sandbox hides files next to a custom agent's executable, otherwise null. For example, `main.py`
 * may import `helper.py`.
 */
export async function explainHiddenSiblings(
  executables: readonly string[],
  visiblePaths: readonly string[],
): Promise<string | null> {
  for (const executable of executables) {
    if (!(await isFile(executable))) continue;
    const folder = dirname(executable);
    const siblings = (await readdir(folder)).filter((name) => name !== basename(executable));
    const examples = siblings.slice(0, 3).join(', ');
    if (siblings.length === 0 || visiblePaths.some((candidate) => isWithin(folder, candidate))) continue;
    return `the sandbox hides what lies beside ${executable} (${examples}): if the agent needs it, ${allowPathText(folder)}`;
  }
  return null;
}
