import { findDeviceNodes } from '../../base/systems/devices.ts';
import { configAddCommand } from '../../base/user-input/config-command.ts';
import { type Check, warningFinding } from '../../daemon/checks/finding.ts';
import type { Verdict } from '../../project/judge/verdict.ts';
import type { SandboxFactory } from '../../sandbox/sandbox.ts';

/** Nothing shows why a test skips itself, so this is only a guess, and no verdict depends on it. */
export function adviseOnHiddenGpu(verdict: Verdict | null, sandboxes: SandboxFactory): readonly Check[] {
  const skipsTests = verdict?.checks.some(({ skippedCount }) => skippedCount) === true;
  if (!skipsTests || sandboxes.isInPlace || sandboxes.allowDevices?.includes('gpu')) return [];
  if (!findDeviceNodes(['gpu']).some(({ driver }) => driver.isForComputing)) return [];
  const text = `tests are skipped, and the sandbox hides this PC's GPU. If they need it, run \`${configAddCommand('allowDevices', ['gpu'])}\`, and add \`--requires gpu\` to \`peer watch\`: see docs/guides/gpu.md`;
  return [{ name: 'devices', ...warningFinding(text) }];
}
