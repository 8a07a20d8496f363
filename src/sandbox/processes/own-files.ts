import { existsSync, readFileSync } from 'node:fs';
import { copyFile, link, mkdir, readdir, rm } from 'node:fs/promises';
import { registerHooks } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The folder of this program. In a build, all its files are there. */
const own = import.meta.dirname;
const isBuilt = import.meta.url.endsWith('.js');

let kept: string | null = null;

/**
 * Keeps the files of this program in `folder`, for as long as the process runs. A peer loads some of them and starts
 * others when it needs them, and an update may replace or remove them at any time.
 */
export async function keepOwnFiles(folder: string): Promise<void> {
  if (!isBuilt || kept !== null) return;
  try {
    kept = await copyTo(folder);
  } catch {
    // The disk may be full. Without the copies, only an update during this run can harm the peer.
    return rm(folder, { recursive: true, force: true });
  }
  loadFrom(kept);
}

async function copyTo(folder: string): Promise<string> {
  const copies = join(folder, 'dist');
  for (const file of await readdir(own, { recursive: true, withFileTypes: true })) {
    if (!file.isFile()) continue;
    const path = join(file.parentPath, file.name);
    const copy = join(copies, relative(own, path));
    await mkdir(dirname(copy), { recursive: true });
    // A link takes no space. Another disk, or another owner of the file, needs a copy.
    await link(path, copy).catch(() => copyFile(path, copy));
  }
  // It says that the files are ES modules.
  await copyFile(join(own, '..', 'package.json'), join(folder, 'package.json'));
  return copies;
}

/** The place of a file or folder of this program. `path` is where it was when the program started. */
export function ownFile(path: string): string {
  const copy = kept === null ? path : join(kept, relative(own, path));
  // Somebody may remove the peer's temporary files while it runs.
  return existsSync(copy) ? copy : path;
}

/** Modules keep their URLs, so that none is loaded twice. Only the text of those that are gone comes from the folder. */
function loadFrom(folder: string): void {
  const isOwn = (url: string | undefined): boolean =>
    url?.startsWith('file:') === true && dirname(fileURLToPath(url)) === own;
  registerHooks({
    resolve: (specifier, context, next) => {
      if (!specifier.startsWith('./') || !isOwn(context.parentURL)) return next(specifier, context);
      return { url: new URL(specifier, context.parentURL).href, format: 'module', shortCircuit: true };
    },
    load: (url, context, next) => {
      if (!isOwn(url) || existsSync(fileURLToPath(url))) return next(url, context);
      const source = readFileSync(join(folder, relative(own, fileURLToPath(url))));
      return { format: 'module', source, shortCircuit: true };
    },
  });
}
