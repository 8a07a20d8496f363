import type { TestProject } from 'vitest/node';
import { installedCli } from '../support/agents/other-cli.ts';

declare module 'vitest' {
  interface ProvidedContext {
    readonly renovatePath: string;
  }
}

export async function setup(project: TestProject): Promise<void> {
  project.provide('renovatePath', await installedCli('renovate', 'renovate', '44.121.2'));
}
