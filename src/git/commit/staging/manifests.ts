import { basename } from 'node:path/posix';
import { make } from '../../../ecosystems/languages/make.ts';
import { ecosystems } from '../../../ecosystems/table.ts';
import { lockFileNames } from './lock-files.ts';

/** Bots also update these, although no install of the mesh reads them. */
const otherManifestPattern =
  /(?:^|\/)(?:(?:Docker|Container)file[^/]*|(?:docker-)?compose[^/]*\.ya?ml|Pipfile|\.nvmrc|\.node-version|\.tool-versions)$|\.tf$|^\.git(?:hub|ea)\/workflows\//;
const generatedPattern = /(?:\.lock(?:\.json)?|\.sum)$/;

/** Whether people or bots write the versions of dependencies into this file. A lock file is generated, and is none. */
export function isManifest(path: string): boolean {
  const name = basename(path);
  if (lockFileNames.has(name) || generatedPattern.test(name)) return false;
  const isSource = ecosystems.some((ecosystem) => ecosystem !== make && ecosystem.sources.test(path));
  return (
    otherManifestPattern.test(path) ||
    ecosystems.some(({ inputs, markerFilePattern }) => inputs.test(path) && (markerFilePattern.test(name) || !isSource))
  );
}
