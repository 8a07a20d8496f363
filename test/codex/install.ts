import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { cliCache, installedCli } from '../support/agents/other-cli.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** The CLI of each tested version. */
    readonly codexPaths: Readonly<Record<string, string>>;
    /** Without a shell's settings, and without a login. */
    readonly codexHome: string;
  }
}

/** The newest version that these tests were written against, and the oldest that docs/guides/agents.md names. */
const versions = process.env.CODEX_VERSION?.split(',') ?? ['0.182.0', '0.150.0'];

let home = '';

export async function setup(project: TestProject): Promise<void> {
  // Codex warns about a folder below the system's temporary one.
  await mkdir(cliCache, { recursive: true });
  home = await mkdtemp(join(cliCache, 'home-'));
  project.provide('codexHome', home);
  const paths: Record<string, string> = {};
  for (const version of versions) paths[version] = await installedCli('codex', '@openai/codex', version);
  project.provide('codexPaths', paths);
}

export const teardown = (): Promise<void> => rm(home, { recursive: true, force: true });
