import { realpath } from 'node:fs/promises';
import { dirname, join, matchesGlob, relative, resolve, sep } from 'node:path';
import { listFilesInside, resolveInside } from '../../../base/files/inside.ts';
import { exists } from '../../../base/files/inspect.ts';
import { readFrontMatter } from '../../../base/user-input/front-matter.ts';
import { findImports, type Guidance, listFoldersDownTo, readGuidanceFile } from '../guidance.ts';

const claudeFiles = ['CLAUDE.md', '.claude/CLAUDE.md', 'CLAUDE.local.md'];
const agentsFiles = ['AGENTS.md', '.claude/AGENTS.md'];
const maxImportDepth = 4;

/** Finds a repository's instructions for agents by Claude Code's rules. Returns each file only once. */
export class RepositoryInstructions {
  readonly #root: string;
  readonly #cwd: string;
  readonly #usesClaudeFiles: boolean;
  /** Real paths, because CLAUDE.md is often a link to AGENTS.md. */
  readonly #takenPaths = new Set<string>();

  private constructor(root: string, cwd: string, usesClaudeFiles: boolean) {
    this.#root = root;
    this.#cwd = cwd;
    this.#usesClaudeFiles = usesClaudeFiles;
  }

  static async open(clone: string, cwd: string): Promise<RepositoryInstructions> {
    const root = await realpath(clone);
    const realCwd = resolveInside(root, cwd) ?? root;
    return new RepositoryInstructions(root, realCwd, await hasClaudeFile(listFoldersDownTo(root, realCwd)));
  }

  /** Returns the sections that apply from the start. */
  takeInitial(): Promise<readonly string[]> {
    return this.#takeDownTo(this.#cwd, null);
  }

  /** Returns the further sections that apply once the agent has read this file. */
  async takeFor(path: string): Promise<readonly string[]> {
    const file = await realpath(resolve(this.#cwd, path)).catch(() => null);
    return file?.startsWith(this.#root + sep) ? this.#takeDownTo(dirname(file), file) : [];
  }

  async #takeDownTo(folder: string, file: string | null): Promise<string[]> {
    const sections = folder === this.#root ? [] : await this.#takeDownTo(dirname(folder), file);
    const names = this.#usesClaudeFiles || (await hasClaudeFile([folder])) ? claudeFiles : agentsFiles;
    const paths = [...names.map((name) => join(folder, name)), ...(await this.#findRules(folder, file))];
    for (const path of paths) sections.push(...(await this.#takeWithImports(path, 0)));
    return sections;
  }

  /** Returns the folder's rules that have no `paths`, or whose `paths` match the file. */
  async #findRules(folder: string, file: string | null): Promise<string[]> {
    const rulesDir = join(folder, '.claude', 'rules');
    const names = listFilesInside(this.#root, rulesDir);
    const matchesFile = (glob: string): boolean => file !== null && matchesRule(relative(folder, file), glob);
    const paths: string[] = [];
    for (const name of names.filter((name) => name.endsWith('.md')).sort()) {
      const path = join(rulesDir, name);
      const rule = await readGuidanceFile(this.#root, path);
      if (rule === null) continue;
      const { globs } = parse(rule);
      if (globs.length === 0 || globs.some(matchesFile)) paths.push(path);
    }
    return paths;
  }

  async #takeWithImports(path: string, depth: number): Promise<string[]> {
    const realPath = await realpath(path).catch(() => null);
    if (realPath === null || this.#takenPaths.has(realPath) || depth > maxImportDepth) return [];
    const guidance = await readGuidanceFile(this.#root, realPath);
    if (guidance === null) return [];
    this.#takenPaths.add(realPath);
    const { body } = parse(guidance);
    const sections = [`## The repository's own guidance for whoever works on it (${guidance.path})\n\n${body}`];
    for (const imported of findImports(body))
      sections.push(...(await this.#takeWithImports(resolve(dirname(realPath), imported), depth + 1)));
    return sections;
  }
}

async function hasClaudeFile(folders: readonly string[]): Promise<boolean> {
  const paths = folders.flatMap((folder) => claudeFiles.map((name) => join(folder, name)));
  return (await Promise.all(paths.map((path) => exists(path)))).includes(true);
}

/** `paths` is a list, or a text with commas such as `*.{ts,js}, docs`. */
function parse({ text }: Guidance): { readonly body: string; readonly globs: readonly string[] } {
  const frontMatter = readFrontMatter(text);
  if (frontMatter === null || 'message' in frontMatter) return { body: text, globs: [] };
  const globs = String(frontMatter.values.paths ?? '').split(/,(?![^{]*\})/);
  return { body: frontMatter.body.trim(), globs: globs.flatMap((glob) => glob.trim() || []) };
}

/** As in .gitignore, a pattern without a slash matches at any depth, and a folder stands for all its files. */
function matchesRule(path: string, glob: string): boolean {
  const pattern = join(/\/./.test(glob) ? '.' : '**', glob);
  return matchesGlob(path, pattern) || matchesGlob(path, join(pattern, '**'));
}
