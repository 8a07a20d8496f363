#!/usr/bin/env node
// Nothing else may be imported before the check: an older Node could not even parse it.
const needed = [22, 17] as const;
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);

if (process.platform === 'win32') {
  console.error(
    'peer: Windows is supported only through WSL 2: run `wsl --install`, then install Node and issue-mesh there',
  );
  process.exitCode = 2;
} else if (major < needed[0] || (major === needed[0] && minor < needed[1])) {
  console.error(
    `peer: this is Node ${process.versions.node}, and ${needed.join('.')} or later is needed: install a current one from https://nodejs.org`,
  );
  process.exitCode = 2;
} else {
  run(process.argv.slice(2));
}

async function run(args: readonly string[]): Promise<void> {
  const { otherProgram, startsPeer } = await import('./daemon/program/launch.ts');
  if (startsPeer(args)) (await import('./daemon/program/start-again.ts')).startFrugally();
  const other = await otherProgram(import.meta.url, args);
  if (other !== null) return import(other);
  const { main } = await import('./cli/main.ts');
  await main(args);
}

export {};
