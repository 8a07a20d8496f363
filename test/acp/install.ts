import type { TestProject } from 'vitest/node';
import { installedCli } from '../support/agents/other-cli.ts';

declare module 'vitest' {
  interface ProvidedContext {
    readonly acpPaths: { readonly opencode: string; readonly copilot: string };
  }
}

export async function setup(project: TestProject): Promise<void> {
  project.provide('acpPaths', {
    opencode: await installedCli('opencode', 'opencode-ai', '1.19.5'),
    copilot: await installedCli('copilot', '@github/copilot', '1.0.102'),
  });
}
