import type { TestProject } from 'vitest/node';
import { buildQuickProgram } from '../programs/other-programs.ts';

/** Runs before the end-to-end tests. `PeerProcess` starts the program that QUICK_PEER names. */
export function setup({ config }: TestProject): void {
  config.env.QUICK_PEER = buildQuickProgram();
}
