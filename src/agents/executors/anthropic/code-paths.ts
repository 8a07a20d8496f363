import { realpath } from 'node:fs/promises';
import { findPackageJSON } from 'node:module';
import { dirname, join, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { findNodeExecutable } from '../../../base/node-executable.ts';

/**
 * Returns the absolute paths that the sandboxed agent process must be able to read: Node itself and the agent's code.
 */
export async function findCodePaths(agentPath: string): Promise<readonly string[]> {
  // Node also reads package.json, which declares the code as ES modules.
  const manifest = findPackageJSON(pathToFileURL(agentPath)) ?? '';
  const root = dirname(manifest);
  const [topFolder = ''] = agentPath.slice(root.length + 1).split(sep);
  // A build bundles its dependencies. Running from source needs node_modules.
  const packages = topFolder === 'src' ? [join(root, 'node_modules')] : [];
  const paths = [dirname(findNodeExecutable()), join(root, topFolder), manifest, ...packages];
  const realPaths = await Promise.all(paths.map((path) => realpath(path)));
  return [...new Set([...paths, ...realPaths])];
}
