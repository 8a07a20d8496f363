/** Many tools try to reach a telemetry host, warn, and go on. Such a host must not excuse a fault of the change. */

import type { CheckCause } from '../../protocol/check-causes.ts';
import { stepIdsOf } from '../pipeline.ts';
import {
  blockedHostsOf,
  type Comparison,
  type FailedStep,
  findStep,
  jobOf,
  lacksInstall,
  listSteps,
  type StepResult,
} from '../results.ts';
import type { Verdict } from './verdict.ts';

const withoutPort = (host: string): string => host.replace(/:\d+$/, '');

const isNewFailure = ({ id, type }: StepResult, { start }: Comparison): boolean =>
  type === 'failed' && findStep(start, id)?.type !== 'failed';

/** Whether the step's job has asked for the host on the base commit too, where the step passes without it. */
const isTolerated = (host: string, step: StepResult, comparison: Comparison): boolean =>
  isNewFailure(step, comparison) &&
  Object.entries(comparison.change).some(
    ([id, { steps }]) => steps.includes(step) && comparison.start[id]?.toleratedHosts?.includes(host),
  );

/** Returns a blocked host that the output names, and that the base commit does not pass without. */
export function findNeededHost(step: FailedStep, comparison: Comparison): CheckCause | null {
  const { obstacle, tail } = step.failure;
  if (obstacle?.code !== 'blocked-host') return null;
  const named = [obstacle.subject, ...blockedHostsOf(step).filter((host) => tail.includes(withoutPort(host)))];
  const subject = named.find((host) => !isTolerated(host, step, comparison));
  return subject === undefined ? null : { ...obstacle, subject };
}

/** Whether the broken connection in the output of a new failure has led to a blocked host that excuses nothing. */
export function isIncidentalDownload(step: FailedStep, comparison: Comparison): boolean {
  const hosts = blockedHostsOf(step);
  const { failedHost } = step.failure.summary;
  const isBlocked = hosts.some((host) => failedHost === undefined || withoutPort(host) === withoutPort(failedHost));
  if (!isBlocked || !isNewFailure(step, comparison)) return false;
  return lacksInstall(step)
    ? hosts.every((host) => isTolerated(host, step, comparison))
    : findNeededHost(step, comparison) === null;
}

/** A custom setup has public hosts only on the base commit. If it stops at one on the change, no step proves anything. */
export function findBlockedSetup(comparison: Comparison): CheckCause | null {
  const setup = listSteps(comparison.change).find((step) => step.type === 'failed' && step.failure.isCustomSetup);
  return setup?.type === 'failed' && isNewFailure(setup, comparison) ? findNeededHost(setup, comparison) : null;
}

/**
 * A change may rightly need a download that the base branch has not made, such as a newer engine of Prisma. That excuses
 * the preparation step and what follows it, but only if the tests fail too, so that the change is never verified.
 */
export function findNewlyBlockedHost(step: FailedStep, comparison: Comparison): CheckCause | null {
  const { pipeline, change } = comparison;
  const ofSetup = findBlockedSetup(comparison);
  if (ofSetup !== null) return ofSetup;
  const first = jobOf(change, step)?.steps.find((one) => one.type === 'failed');
  if (first?.role !== 'prepare' || !isNewFailure(first, comparison) || first.failure.summary.hasLocation) return null;
  const testIds = stepIdsOf(
    pipeline.suites.flatMap(({ primaryStrategy, standIn }) => primaryStrategy.concat(standIn ?? [])),
  );
  const haveTestsFailed = listSteps(change).some((one) => testIds.includes(one.id) && isNewFailure(one, comparison));
  return haveTestsFailed ? findNeededHost(first, comparison) : null;
}

/** After a preparation step has failed for another reason, such as a missing program, no host repairs its job. */
export function collectBlockedHosts(comparison: Comparison): Pick<Verdict, 'blockedHosts' | 'incidentalHosts'> {
  const blockedHosts = [...new Set(listSteps(comparison.change).flatMap(blockedHostsOf))];
  const listSuspects = (step: StepResult) =>
    blockedHostsOf(step).filter((host) => !isTolerated(host, step, comparison));
  const hasOtherCause = (step: StepResult): boolean =>
    step.type === 'failed' && step.role === 'prepare' && listSuspects(step).length === 0;
  const suspects = Object.values(comparison.change).flatMap(({ steps }) =>
    steps
      .filter((step, index) => lacksInstall(step) || !steps.slice(0, index).some(hasOtherCause))
      .flatMap(listSuspects),
  );
  const incidentalHosts = blockedHosts.filter((host) => !suspects.includes(host));
  return { ...(blockedHosts.length > 0 && { blockedHosts }), ...(incidentalHosts.length > 0 && { incidentalHosts }) };
}
