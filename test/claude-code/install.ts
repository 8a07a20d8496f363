import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { claudeCode } from '../../src/agents/executors/claude-code/capabilities.ts';
import { installedCli } from '../support/agents/other-cli.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** The CLI of each tested version, the newest first. */
    readonly claudePaths: Readonly<Record<string, string>>;
    /** Without a shell's settings, which may do anything when the CLI's shell reads them, and without a login. */
    readonly emptyHome: string;
  }
}

/** The newest version that these tests were written against, and the oldest that docs/guides/agents.md names. */
const versions = process.env.CLAUDE_CODE_VERSION?.split(',') ?? ['2.1.361', claudeCode.minVersion];

let home = '';

export async function setup(project: TestProject): Promise<void> {
  home = await mkdtemp(join(tmpdir(), 'claude-code-home-'));
  project.provide('emptyHome', home);
  const { CLAUDE_CODE_PATH: own } = process.env;
  const paths: Record<string, string> = own ? { 'at CLAUDE_CODE_PATH': own } : {};
  if (!own) for (const one of versions) paths[one] = await installedCli('claude', '@anthropic-ai/claude-code', one);
  project.provide('claudePaths', paths);
}

export const teardown = (): Promise<void> => rm(home, { recursive: true, force: true });
