import { delimiter, dirname } from 'node:path';
import semver from 'semver';
import { messageOf } from '../../../base/exit.ts';
import { readFileHead } from '../../../base/files/inspect.ts';
import { findExecutable } from '../../../sandbox/processes/search-path.ts';
import { type Sandbox, withConfine } from '../../../sandbox/sandbox.ts';
import type { ToolRequest, Variables } from '../../pipeline.ts';
import { tools } from '../../read/tools/table.ts';
import { groupByDistance, intersect, lineOf, parseVersion, satisfies } from '../../read/tools/versions.ts';
import type { ProvidedTool } from '../../results.ts';
import { type Activation, activate, homeVariableOf } from './activate.ts';
import { InstallError, type InstallOptions } from './micromamba.ts';
import type { Packages } from './packages.ts';
import { findPcProgram, type PcProgram } from './pc-programs.ts';

/** The tools of a repository on this PC, and what a command needs to run them. */
export interface Toolchain extends Activation {
  readonly tools: readonly ProvidedTool[];
}

export interface ProvideOptions extends InstallOptions {
  /** Whether the tools will run in a sandbox. */
  readonly isConfined: boolean;
}

type Provision = Activation & { readonly tool: ProvidedTool };

/**
 * Finds each tool on this PC, or installs it. A failed install becomes that tool's `problem`.
 * @throws the signal's reason.
 */
export async function provideTools(
  requests: readonly ToolRequest[],
  packages: Pick<Packages, 'install'>,
  options: ProvideOptions,
): Promise<Toolchain> {
  const found = await Promise.all(requests.map((request) => provide(request, packages, options)));
  // A process loads only one OpenSSL, and that of the PC's interpreter is too old for an installed library.
  const interpreters = found
    .filter(({ tool }) => tool.source === 'installed')
    .flatMap(({ tool }) => tools[tool.request.name].loadedBy ?? []);
  const provisions = await Promise.all(
    found.map((one) => (interpreters.includes(one.tool.request.name) ? preferInstalled(one, packages, options) : one)),
  );
  const provided = provisions.map(({ tool }) => tool);
  // Package managers come first, because the folder of a Node or Python may have another version of them.
  const rankOf = ({ tool }: Provision): number => (tools[tool.request.name].onlyPrograms ? 0 : 1);
  return {
    tools: provided,
    binFolders: provisions.toSorted((a, b) => rankOf(a) - rankOf(b)).flatMap(({ binFolders }) => binFolders),
    variables: Object.assign({}, ...provisions.map(({ variables }) => variables), ...provided.map(pythonVariablesFor)),
    readablePaths: provisions.flatMap(({ readablePaths }) => readablePaths),
  };
}

async function provide(
  request: ToolRequest,
  packages: Pick<Packages, 'install'>,
  options: ProvideOptions,
): Promise<Provision> {
  const own = await findPcProgram(request, options.isConfined);
  if (own?.fits) return fromPc(request, own, null);
  const row = tools[request.name];
  const companions = row.ownPython === undefined ? [] : [{ name: 'python', range: row.ownPython }];
  try {
    const wanted = { name: row.packageName, range: rangeToInstall(request) };
    const { prefix, version } = await packages.install([wanted, ...companions], options);
    const isOwnAsNear =
      own !== null && groupByDistance([own.version, version], request.range)[0]?.includes(own.version);
    if (isOwnAsNear) return fromPc(request, own, null);
    const fits = satisfies(version, request.range);
    return { ...(await activate(row, prefix)), tool: { request, version, source: 'installed', fits, problem: null } };
  } catch (error) {
    options.signal.throwIfAborted();
    return fromPc(request, own, { message: messageOf(error), tail: error instanceof InstallError ? error.tail : '' });
  }
}

/** Replaces a tool of this PC with an installed one of the same line, if there is one. */
async function preferInstalled(
  own: Provision,
  packages: Pick<Packages, 'install'>,
  options: InstallOptions,
): Promise<Provision> {
  const { request, source, version: ownVersion } = own.tool;
  if (source !== 'pc' || ownVersion === null || parseVersion(ownVersion) === null) return own;
  const row = tools[request.name];
  const range = intersect(request.range ?? '*', lineOf(ownVersion, row.lineLength));
  if (range === null) return own;
  try {
    const { prefix, version } = await packages.install([{ name: row.packageName, range }], options);
    if (!satisfies(version, range)) return own;
    return { ...(await activate(row, prefix)), tool: { ...own.tool, version, source: 'installed' } };
  } catch {
    options.signal.throwIfAborted();
    return own;
  }
}

function fromPc(request: ToolRequest, own: PcProgram | null, problem: ProvidedTool['problem']): Provision {
  const binFolder = own?.binFolder ?? null;
  return {
    tool: { request, version: own?.version ?? null, source: own && 'pc', fits: own?.fits ?? false, problem },
    binFolders: binFolder === null ? [] : [binFolder],
    variables: binFolder === null ? {} : homeVariableOf(tools[request.name], dirname(binFolder)),
    readablePaths: [],
  };
}

/** Narrows an open range to one line. For Python, `>=3.9` gives 3.12, and `>=3.14` gives 3.14. */
function rangeToInstall({ name, range }: ToolRequest): string | null {
  const { establishedLine, lineLength } = tools[name];
  if (establishedLine === undefined) return range;
  const fromEstablished = intersect(range ?? '*', `>=${establishedLine}`);
  const lowest = fromEstablished && semver.minVersion(fromEstablished)?.version;
  return lowest ? intersect(fromEstablished, lineOf(lowest, lineLength)) : range;
}

/** uv prefers the Pythons that it manages. It and PDM would download the exact patch release of `.python-version`. */
function pythonVariablesFor({ request, version, fits }: ProvidedTool): Variables {
  if (request.name !== 'python' || version === null || !fits) return {};
  // A path would make `uv pip install` write there, and not into `.venv`.
  return {
    UV_PYTHON_PREFERENCE: 'system',
    ...(request.pin !== null && { UV_PYTHON: lineOf(version, 2), PDM_USE_PYTHON_VERSION: 'false' }),
  };
}

/** Wraps a sandbox so that every command finds the toolchain first. */
export function withToolchain(sandbox: Sandbox, { binFolders, variables, readablePaths }: Activation): Sandbox {
  if (binFolders.length + readablePaths.length + Object.keys(variables).length === 0) return sandbox;
  return withConfine(sandbox, async (command, needs, paths) => {
    const { PATH = '' } = command.env;
    // Run Node scripts with the default Node: the agent's CLI may not work on the repository's older version.
    const isNodeScript = (await readFileHead(command.file)).startsWith('#!/usr/bin/env node');
    const node = isNodeScript ? await findExecutable(PATH.split(delimiter), 'node') : null;
    const launchOverride = node === null ? {} : { file: node, args: [command.file, ...command.args] };
    const env = { ...variables, ...command.env, PATH: [...binFolders, PATH].join(delimiter) };
    const allNeeds = { ...needs, readablePaths: [...needs.readablePaths, ...readablePaths] };
    return sandbox.confine({ ...command, ...launchOverride, env }, allNeeds, paths);
  });
}
