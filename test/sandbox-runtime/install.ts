import type { TestProject } from 'vitest/node';
import { sandboxRuntimeVersion } from '../../src/sandbox/open-sandboxes.ts';
import { installedCli } from '../support/agents/other-cli.ts';

declare module 'vitest' {
  interface ProvidedContext {
    readonly runtimePath: string;
  }
}

export async function setup(project: TestProject): Promise<void> {
  project.provide('runtimePath', await installedCli('srt', '@anthropic-ai/sandbox-runtime', sandboxRuntimeVersion));
}
