import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Tree } from '../../src/ecosystems/tree.ts';
import type { GitFileEntry } from '../../src/git/file-entries.ts';
import { type PipelineRequest, readPipeline } from '../../src/project/read/read-pipeline.ts';
import { Programs } from '../../src/project/run/programs.ts';
import { Packages } from '../../src/project/run/tools/packages.ts';
import type { Files } from '../agents/support.ts';

/** Writes the files, and lists them as git would. All are executable, so that some can stand in for programs. */
export function writeTree(folder: string, files: Files): readonly GitFileEntry[] {
  mkdirSync(folder, { recursive: true });
  return Object.entries(files).map(([path, text]) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text, { mode: 0o755 });
    return { path, modeAndId: String(text) };
  });
}

export type Texts = Readonly<Record<string, string>>;
/** An edit that is null deletes the file. */
export type Edits = Readonly<Record<string, string | null>>;

export const applyEdits = (files: Texts, edits: Edits): Texts =>
  Object.fromEntries(
    Object.entries({ ...files, ...edits }).flatMap(([path, text]) => (text === null ? [] : [[path, text]])),
  );

/** A tree that is nowhere on the disk. */
export const treeOf = (files: Texts, clone = ''): Tree =>
  Tree.of(
    clone,
    Object.entries(files).map(([path, modeAndId]) => ({ path, modeAndId })),
    async ({ modeAndId }) => modeAndId,
  );

/** The pipeline on a PC with bubblewrap and no settings. Without `start`, it is that of a task before its change. */
export const pipelineOf = (tree: Tree, request: Partial<PipelineRequest> = {}) =>
  readPipeline({
    repository: { type: 'github', owner: 'acme', name: 'widgets' },
    baseBranch: 'main',
    start: tree,
    tree,
    changedPaths: request.start ? tree.changedSince(request.start) : null,
    folder: '',
    settings: { setup: null, verify: null, lend: {} },
    isConfined: true,
    isInPlace: false,
    ...request,
  });

/** Writes an expression. */
export const $ = (expression: string): string => `\${{ ${expression} }}`;

export const job = (steps: readonly (string | object)[], rest: object = {}) => ({
  'runs-on': 'ubuntu-latest',
  steps: steps.map((step) => (typeof step === 'string' ? { run: step } : step)),
  ...rest,
});

export const workflow = (jobs: object): Texts => ({
  '.github/workflows/ci.yml': JSON.stringify({ on: 'pull_request', jobs }),
});

/** Those of a PC that installs nothing. */
export const pcPrograms = () => new Programs(new Packages({ folder: '/nonexistent', isEnabled: false }));

/** A PATH with what the peer itself needs, and no toolchain, whatever this machine has installed. */
export function barePath(folder: string): string {
  const bin = join(folder, 'bare');
  mkdirSync(bin);
  for (const name of ['git', 'sh', 'find', 'mkfifo', 'du', 'chmod', 'rm', 'cat', 'grep']) {
    const program = ['/usr/bin', '/bin'].map((one) => join(one, name)).find((path) => existsSync(path));
    if (program !== undefined) symlinkSync(program, join(bin, name));
  }
  return bin;
}
