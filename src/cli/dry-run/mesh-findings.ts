import { badFinding, type Check } from '../../daemon/checks/finding.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { toTestReport } from '../../project/judge/retest.ts';
import type { Verdict } from '../../project/judge/verdict.ts';
import { createNameLookup } from '../../view/text/task-text.ts';
import { failingCheckText } from '../../view/text/unfit-text.ts';

/**
 * Tells the running peer of a pass, so that the PC is no longer unfit for the repository. Returns a row for each check
 * that still fails here, and is known to pass on another PC. No change of the repository would fix such a check.
 */
export async function compareWithMesh(
  client: ControlClient,
  repository: string,
  verdict: Verdict | null,
): Promise<readonly Check[]> {
  if (verdict === null || !(await client.isPeerRunning())) return [];
  const mesh = await client.peers();
  const self = mesh.peers.find((peer) => peer.self);
  // Names of repositories on a forge ignore case.
  const known = (self?.cannotTest ?? []).filter((one) => one.repository.toLowerCase() === repository.toLowerCase());
  if (self === undefined || known.length === 0) return [];
  const { isPass, notPassed, unjudged } = toTestReport(verdict, null);
  if (isPass)
    for (const name of new Set(known.map((one) => one.repository)))
      await client.call('checksPassed', { body: { repository: name, notPassed: [...notPassed] } });
  return known
    .filter(({ check }) => notPassed.includes(check) || unjudged.some(({ name }) => name === check))
    .map((one) => ({ name: 'this PC', ...badFinding(failingCheckText(self.name, one, createNameLookup(mesh))) }));
}
