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
  const packageJsonPath = findPackageJSON(pathToFileURL(agentPath)) ?? '';
  const root = dirname(packageJsonPath);
  const [topFolder = ''] = agentPath.slice(root.length + 1).split(sep);
  // The built package bundles its dependencies. Only running from `src` needs node_modules.
  const dependencyPaths = topFolder === 'src' ? [join(root, 'node_modules')] : [];
  const paths = [dirname(findNodeExecutable()), join(root, topFolder), packageJsonPath, ...dependencyPaths];
  const realPaths = await Promise.all(paths.map((path) => realpath(path)));
  return [...new Set([...paths, ...realPaths])];
}
