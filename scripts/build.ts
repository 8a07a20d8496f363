/** Bundles src/ into dist/, which the package contains and the end-to-end tests run. */
import { chmodSync, cpSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { type OutputOptions, rolldown } from 'rolldown';
import { withPlainBuiltins } from './build/builtins.ts';
import { licensesOf } from './build/licenses.ts';

const root = fileURLToPath(new URL('..', import.meta.url));

async function bundleForNode(input: string[], options: OutputOptions) {
  await using bundle = await rolldown({
    cwd: root,
    platform: 'node',
    input,
    // Contains native code.
    external: ['classic-level'],
    // The package's `main` is a UMD file, whose `require` calls a bundler cannot follow.
    resolve: { alias: { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' } },
    transform: { target: 'node26' },
    // The `// src/…` comments above each part show where a line of a stack trace comes from.
    experimental: { attachDebugInfo: 'simple' },
  });
  return (await bundle.write({ dir: `${root}dist`, comments: { jsdoc: false }, ...options })).output;
}

// A peer starts its other programs by path. It looks for `supervisor.js` etc. in the folder of its own code.
// Each is bundled alone. If it shared one function with a group below, it would load that whole group at each start.
const helpers = [
  'src/agents/executors/anthropic/agent.ts',
  'src/sandbox/processes/supervisor.ts',
  'src/sandbox/network/binder.ts',
  'src/sandbox/login/relay/relay-server.ts',
];

/**
 * Each of these becomes one file with all that it imports, unless an earlier one has that. Node takes longer to find and
 * link a small file than to read it, and `peer submit` would load 130.
 */
const groups = {
  launch: /src\/daemon\/updater\/launch\.ts$/,
  start: /src\/cli\/main\.ts$/,
  commands: /src\/cli\/(?:commands\/|completion\/(?:command|print-completions)\.ts$)/,
  submit: /src\/cli\/submit\.ts$/,
  settings: /src\/daemon\/startup\/config\.ts$/,
  api: /src\/peer\/control\/routes\.ts$/,
};
const codeSplitting = {
  groups: Object.entries(groups).map(([name, test], index, all) => ({ name, test, priority: all.length - index })),
};
const output = [...(await bundleForNode(['src/cli.ts'], { cleanDir: true, codeSplitting }))];
for (const helper of helpers) output.push(...(await bundleForNode([helper], { codeSplitting: false })));

// V8 keeps the text of a program in memory. With a single character beyond Latin-1, each one takes two bytes.
for (const file of output) {
  if (file.type !== 'chunk') continue;
  const escaped = withPlainBuiltins(file.code).replace(
    /[^\0-\x7f]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  if (escaped !== file.code) writeFileSync(`${root}dist/${file.fileName}`, escaped);
}

const nodeShims = `${root}src/page/node-shims.ts`;
const page = await rolldown({
  cwd: root,
  platform: 'browser',
  input: { page: 'src/page/main.tsx' },
  tsconfig: 'src/page/tsconfig.json',
  resolve: { alias: { 'node:util': nodeShims, 'node:string_decoder': nodeShims } },
});
const { output: pageOutput } = await page.write({ dir: `${root}dist/page`, minify: true });
await page.close();
for (const file of ['index.html', 'page.css']) cpSync(`${root}src/page/${file}`, `${root}dist/page/${file}`);

const modules = [...output, ...pageOutput].flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
writeFileSync(`${root}dist/third-party-licenses.txt`, licensesOf(modules));
cpSync(`${root}src/agents/specialists/builtin`, `${root}dist/builtin`, { recursive: true });
chmodSync(`${root}dist/cli.js`, 0o755);
