#!/usr/bin/env node
// This file has no static imports: an older Node would fail to parse the imported modules before the version check
// runs.
const minNodeVersion = 26;

if (process.platform === 'win32') {
  console.error(
    'peer: Windows is supported only through WSL 2: run `wsl --install`, then install Node and issue-mesh there',
  );
  process.exitCode = 2;
} else if (Number.parseInt(process.versions.node, 10) < minNodeVersion) {
  console.error(
    `peer: this is Node ${process.versions.node}, and ${minNodeVersion} or later is needed: install a current one from https://nodejs.org`,
  );
  process.exitCode = 2;
} else {
  // biome-ignore lint/nursery/noFloatingPromises: an old Node cannot parse a top-level `await`, and must get its message
  run(process.argv.slice(2));
}

async function run(args: readonly string[]): Promise<void> {
  const { cacheCompiledCode, selectVersion, isForegroundStart } = await import('./daemon/updater/launch.ts');
  if (isForegroundStart(args)) (await import('./daemon/updater/re-exec.ts')).reExecWithLowMemory();
  const otherEntryPoint = await selectVersion(import.meta.url, args);
  if (otherEntryPoint !== null) return import(otherEntryPoint);
  cacheCompiledCode(args);
  const { main } = await import('./cli/main.ts');
  await main(args);
}

export {};
