import { join, relative } from 'node:path';
import MarkdownIt from 'markdown-it';
import { EvidenceLimits, enforceLimit } from '../../base/evidence-limits.ts';
import { resolveInside } from '../../base/files/inside.ts';
import { lstatOrNull } from '../../base/files/inspect.ts';
import { readRegularBytes } from '../../base/files/regular-file.ts';
import { decodeAnyText } from '../../base/user-input/text-file.ts';

/** A repository's instruction file for agents, such as AGENTS.md. */
export interface Guidance {
  readonly path: string;
  readonly text: string;
}

/**
 * Reads a repository's instruction files for agents, from the repository root down to `cwd`. Takes at most one file per
 * folder: the first of `fileNames` that exists.
 */
export async function readRepositoryGuidance(
  clone: string,
  cwd: string,
  fileNames: readonly string[],
): Promise<readonly Guidance[]> {
  const guidancePerFolder = await Promise.all(
    listFoldersDownTo(clone, cwd).map(async (folder) => {
      const candidates = await Promise.all(fileNames.map((name) => readGuidanceFile(clone, join(folder, name))));
      return candidates.find((guidance) => guidance !== null);
    }),
  );
  return guidancePerFolder.filter((guidance) => guidance !== undefined);
}

/** Returns the clone, `cwd`, and the folders between them. */
export function listFoldersDownTo(clone: string, cwd: string): readonly string[] {
  const names = relative(clone, cwd).split('/').filter(Boolean);
  return [clone, ...names.map((_, index) => join(clone, ...names.slice(0, index + 1)))];
}

/** Returns null for a link that leads out of the clone, because the model would get a file of this PC. @throws LimitError */
export async function readGuidanceFile(clone: string, path: string): Promise<Guidance | null> {
  const realPath = resolveInside(clone, path);
  const name = relative(clone, path);
  if (realPath === null) return null;
  enforceLimit('instructionFile', lstatOrNull(realPath)?.size ?? 0, name);
  const bytes = await readRegularBytes(realPath, EvidenceLimits.instructionFile.max, clone);
  const text = bytes && decodeAnyText(bytes).trim();
  return text && !text.includes('\0') ? { path: name, text } : null;
}

const markdown = new MarkdownIt({ html: true });

/** Finds each `@path` outside code and comments. A backslash escapes a space, and `#` starts an anchor. */
export const findImports = (text: string): readonly string[] =>
  markdown
    .parse(text, {})
    .flatMap(({ children }) => children ?? [])
    .filter(({ type }) => type === 'text')
    .flatMap(({ content }) => content.match(/(?<=(?:^|\s)@)(?:\\ |[^\s#])+/g) ?? [])
    .map((path) => path.replaceAll('\\ ', ' ').replace(/[.,;:!?)]+$/, ''));
