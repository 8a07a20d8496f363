import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

interface Entry {
  readonly path: string;
  /** Null for a folder. */
  readonly content: Buffer | null;
}

interface Template {
  readonly parent: string;
  readonly entries: readonly Entry[];
}

/** By key, for the tests of one file. */
const templates = new Map<string, Template>();

/**
 * Creates these folders below `parent`. The first call for a key uses `make`. Later calls copy the result, which needs
 * no process.
 */
export function fromTemplate(key: string, parent: string, folders: readonly string[], make: () => void): void {
  const template = templates.get(key);
  if (template !== undefined) return copy(template, parent);
  make();
  templates.set(key, { parent, entries: folders.flatMap((folder) => entriesOf(parent, folder)) });
}

function entriesOf(parent: string, folder: string): readonly Entry[] {
  const inside = readdirSync(join(parent, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return entriesOf(parent, path);
    // git's sample hooks.
    return entry.name.endsWith('.sample') ? [] : [{ path, content: readFileSync(join(parent, path)) }];
  });
  return [{ path: folder, content: null }, ...inside];
}

function copy({ parent: original, entries }: Template, parent: string): void {
  for (const { path, content } of entries) {
    if (content === null) mkdirSync(join(parent, path), { recursive: true });
    // The configuration of a clone names the folder that it was cloned from.
    else if (path.endsWith('/config'))
      writeFileSync(join(parent, path), content.toString().replaceAll(original, parent));
    else writeFileSync(join(parent, path), content);
  }
}
