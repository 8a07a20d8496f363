import { isBuiltin } from 'node:module';

const importPattern = /^import (?:(?<whole>[\w$]+),? )?(?:(?<names>\{[^}]*\}) )?from "(?<id>[^"]+)";$/gm;

/**
 * Turns the imports of Node's own modules into calls. An `import` reads every export, and so loads what they stand for:
 * `node:http` alone loads a whole client for WebSockets, which takes longer than Node's start.
 */
export const withPlainBuiltins = (code: string): string =>
  code.replaceAll(importPattern, (line, whole: string | undefined, names: string | undefined, id: string) => {
    if (!isBuiltin(id) || names?.includes('default as')) return line;
    const patterns = [whole, names?.replaceAll(' as ', ': ')].filter((pattern) => pattern !== undefined);
    return `const ${patterns.map((pattern) => `${pattern} = process.getBuiltinModule("${id}")`).join(', ')};`;
  });
