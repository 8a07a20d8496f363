import { posix } from 'node:path';
import semver from 'semver';
import { oneLine } from '../../../base/lines.ts';
import { memoize } from '../../../base/memoize.ts';
import { type ToolName, type ToolRequest, toolNames } from '../../pipeline.ts';
import type { SetupAction } from '../workflows/workflow.ts';
import { type Declaration, type DeclaringFile, versionFile } from './declarations.ts';
import { type Tool, tools } from './table.ts';
import { intersect, lineOf, parseVersion, toRange } from './versions.ts';

interface Source {
  readonly files: readonly string[];
  readFile(path: string): Promise<string | null>;
}

type VersionRequest = Omit<ToolRequest, 'name'>;
type ReadFile = (path: string, read: DeclaringFile[1]) => Promise<Declaration | null>;

const maxVersionLength = 100;

const inputOf = (actions: Tool['otherActions'], action: string): string | undefined =>
  Object.entries(actions ?? {}).find(([name]) => name === action.toLowerCase().split('@')[0])?.[1];

/**
 * Finds the tools that a repository needs, and their versions. Setup actions come first, then the files of each folder
 * in order. A later declaration narrows the earlier ones, and is ignored if it contradicts them.
 */
export async function findToolRequests(
  source: Source,
  folders: readonly string[],
  setupActions: readonly SetupAction[],
): Promise<readonly ToolRequest[]> {
  const readFile = createFileReader(source);
  const requests: ToolRequest[] = [];
  for (const name of toolNames) {
    const tool = tools[name];
    const ofActions = (await Promise.all(setupActions.map((action) => readAction(name, action, readFile)))).flat();
    const versionRequests = ofActions.length === 0 ? [] : [ofActions.reduce(eitherOf)];
    for (const folder of folders) versionRequests.push(...(await readFiles(tool, folder, tool.files, readFile)));
    if (versionRequests.length === 0) continue;
    const request = versionRequests.reduce(narrow);
    const copies = await readFiles(
      tool,
      posix.dirname(request.declaredIn),
      tool.ownCopy ? [tool.ownCopy] : [],
      readFile,
    );
    requests.push({ name, ...request, range: copies.length === 0 ? request.range : null });
  }
  return requests;
}

const toSet = memoize((paths: readonly string[]) => new Set(paths));

function createFileReader(source: Source): ReadFile {
  const paths = toSet(source.files);
  const texts = new Map<string, Promise<string | null>>();
  return async (path, read) => {
    if (!paths.has(path)) return null;
    if (read === undefined) return {};
    const text = texts.getOrInsertComputed(path, () => source.readFile(path));
    return read(((await text) ?? '').replaceAll('\r', ''));
  };
}

async function readFiles(tool: Tool, folder: string, files: readonly DeclaringFile[], readFile: ReadFile) {
  const versionRequests: VersionRequest[] = [];
  for (const [name, read, exactIf] of files) {
    const path = posix.join(folder, name);
    const declaration = await readFile(path, read);
    if (declaration === null) continue;
    const request = toVersionRequest(tool, declaration, path);
    const isExact =
      exactIf && (await readFile(posix.join(folder, exactIf[0]), (text) => (exactIf[1].test(text) ? {} : null)));
    versionRequests.push(isExact && request.pin !== null ? { ...request, range: toRange(request.pin) } : request);
  }
  return versionRequests;
}

async function readAction(name: ToolName, setup: SetupAction, readFile: ReadFile): Promise<readonly VersionRequest[]> {
  const { action, inputs, declaredIn } = setup;
  const tool = tools[name];
  const ownInput = inputOf(tool.actions, action);
  const input = ownInput ?? inputOf(tool.otherActions, action);
  if (input === undefined) return [];
  // This input also names the tool, as in `node@24`.
  if (input === 'runtime') {
    const [runtime, version = ''] = inputs.runtime?.trim().split('@') ?? [];
    return runtime === name ? [toVersionRequest(tool, { version }, declaredIn)] : [];
  }
  // Of several versions in one input, the last becomes the default.
  const version = inputs[input]?.trim().split('\n').at(-1);
  if (version) return [toVersionRequest(tool, { version }, declaredIn)];
  if (ownInput === undefined) return [];
  const { dir, base } = posix.parse(inputs[`${input}-file`] ?? '');
  const knownFiles = tool.files.filter(([file]) => file === base);
  const versionRequests = await readFiles(
    tool,
    dir,
    knownFiles.length > 0 ? knownFiles : [[base, versionFile]],
    readFile,
  );
  return [versionRequests.reduce(narrow, toVersionRequest(tool, {}, declaredIn))];
}

function toVersionRequest(
  { normalize, lineLength }: Tool,
  declaration: Declaration,
  declaredIn: string,
): VersionRequest {
  const version = oneLine(declaration.version ?? '', maxVersionLength);
  const text = normalize?.(version) ?? version;
  const isPlain = declaration.constraint === undefined && !/[\s|,]/.test(text);
  const pin = isPlain ? parseVersion(text) : null;
  const constraint = declaration.constraint ?? (pin === null ? text : lineOf(pin, lineLength));
  return { version: version || null, declaredIn, range: toRange(constraint.slice(0, maxVersionLength)), pin };
}

/** Joins the entries of a matrix. An alias such as `latest` names no range, and does not make every version fit. */
function eitherOf(a: VersionRequest, b: VersionRequest): VersionRequest {
  if (a.range === null) return b.version === null ? a : b;
  if (b.range === null || semver.subset(b.range, a.range)) return a;
  return { ...a, version: `${a.version} or ${b.version}`, range: `${a.range}||${b.range}`, pin: null };
}

function narrow(earlier: VersionRequest, later: VersionRequest): VersionRequest {
  if (later.range === null) return earlier;
  if (earlier.range === null) return later;
  const range = intersect(earlier.range, later.range);
  if (range === null) return earlier;
  // Of `20` in CI and `20.11.0` in a file, the second says more.
  const isMoreExact = later.pin !== null && (earlier.pin === null || later.pin.startsWith(`${earlier.pin}.`));
  const isNarrower = semver.subset(later.range, earlier.range) && !semver.subset(earlier.range, later.range);
  return { ...(isMoreExact || (isNarrower && later.version !== null) ? later : earlier), range };
}
