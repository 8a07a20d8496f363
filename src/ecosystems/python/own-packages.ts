/** The repository's own packages in a virtual environment. */

import { basename, dirname, posix } from 'node:path';
import { z } from 'zod';
import { shellQuote } from '../../base/console-text.ts';
import { readWholeFile } from '../../base/files/regular-file.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { globInProject } from '../compiled-packages.ts';
import { createCommand, type ProjectCommand } from '../ecosystem.ts';
import type { Tree } from '../tree.ts';
import { readIndexOptions, readPyproject } from './manifests.ts';

/** Installers write this `direct_url.json` for a package that they have built from a local folder: see PEP 610. */
const localOriginSchema = z.object({
  url: z.string().startsWith('file:'),
  dir_info: z.object({ editable: z.boolean().optional() }),
});

interface LocalPackage {
  readonly name: string;
  /** A URL or a path, as commands see it. */
  readonly location: string;
  readonly isEditable: boolean;
  /** Relative to the clone. */
  readonly metadataPath?: string;
}

async function findLocalPackages(project: Tree): Promise<readonly LocalPackage[]> {
  const packages: LocalPackage[] = [];
  for (const path of globInProject(project, ['.venv/lib/*/site-packages/{*.dist-info/direct_url.json,*.egg-link}'])) {
    const text = (await readWholeFile(project.clone, posix.join(project.folder, path))) ?? '';
    const origin = parseJsonAs(localOriginSchema, text);
    if (origin) {
      const name = basename(dirname(path)).replace(/-.*/, '');
      const metadataPath = posix.join(project.folder, dirname(path), 'METADATA');
      packages.push({ name, location: origin.url, isEditable: origin.dir_info.editable === true, metadataPath });
    } else if (path.endsWith('.egg-link')) {
      // `setup.py develop` writes two lines: the folder of the sources, and the path from there to `setup.py`.
      packages.push({ name: basename(path, '.egg-link'), location: posix.join(...text.split('\n')), isEditable: true });
    }
  }
  return packages;
}

/** Returns the `Requires-Dist` of their metadata. */
export async function readOwnDependencies(project: Tree): Promise<string> {
  // Poetry spells them differently from the build backend, and installs only what its own files name.
  if (project.has('poetry.lock') || (await readPyproject(project)).tool.poetry !== undefined) return '';
  const packages = await findLocalPackages(project);
  const texts = await Promise.all(
    packages.map(({ metadataPath }) => metadataPath && readWholeFile(project.clone, metadataPath)),
  );
  return (texts.join('\n').match(/^Requires-Dist: .*/gm) ?? []).sort().join('\n');
}

/**
 * Returns the command that builds and installs the repository's own packages again, or null if none is installed. Even
 * an editable package has parts that were made from the sources, such as extensions, entry points and `_version.py`.
 */
export async function findReinstallCommand(project: Tree): Promise<ProjectCommand | null> {
  const packages = await findLocalPackages(project);
  if (packages.length === 0) return null;
  const indexOptions = await readIndexOptions(project);
  const targets = packages.flatMap(({ location, isEditable }) => (isEditable ? ['-e', location] : [location]));
  const args = ['-q', '--no-deps', ...indexOptions, ...targets].map(shellQuote).join(' ');
  // uv keys the wheel of a local package by its manifest, and would take it from its cache.
  const uvOptions = packages.map(({ name }) => `--reinstall-package ${shellQuote(name)}`).join(' ');
  const line = [
    `if command -v uv > /dev/null; then exec uv pip install --python .venv ${uvOptions} ${args}; fi`,
    '[ -x .venv/bin/pip ] || .venv/bin/python -m ensurepip --default-pip > /dev/null',
    `.venv/bin/python -m pip install --disable-pip-version-check --force-reinstall ${args}`,
  ].join('\n');
  const name = `pip install --no-deps ${packages.map((one) => one.name).join(' ')}`;
  // Without a build backend, only Poetry knows how to install its project.
  const isOnlyForPoetry =
    project.has('poetry.lock') && !(await project.anyContentMatches(['pyproject.toml'], /^\[build-system]/m));
  return isOnlyForPoetry
    ? createCommand(project, 'poetry install --only-root')
    : { ...createCommand(project, name, line), program: null };
}
