/** Whether a PC may bid for a task. */
import type { Cause } from '../../protocol/causes.ts';
import type { Decline } from '../../protocol/coordination/bids.ts';
import type { Advert } from '../../protocol/mesh/hello.ts';
import type { Draft } from '../../protocol/task/draft.ts';

export interface Requirement {
  readonly specialties: readonly string[];
  /**
   * True if the user named the specialties explicitly: a peer must then have all of them to bid. False if the
   * specialties were inferred: they then only affect the score.
   */
  readonly explicit: boolean;
}

export const decline = (why: Cause, until: Decline['until'] = null): Decline => ({ type: 'decline', why, until });

export function findMissingSpecialties(
  required: readonly string[],
  pc: { readonly specialties: readonly string[] },
): Decline | null {
  const missing = required.filter((specialty) => !pc.specialties.includes(specialty));
  return missing.length === 0 ? null : decline({ code: 'requires', missing });
}

/**
 * Returns why the PC declines a task, or null if it may bid. `obstacle` is a condition that currently blocks the PC,
 * either for all tasks or for this one. A permanent reason, such as a missing specialty, takes precedence over it. `busy`
 * comes last, so it means that the PC will bid as soon as a slot is free.
 */
export function findDecline(
  requirement: Requirement,
  {
    specialties,
    capacity,
    running,
  }: { readonly specialties: readonly string[] } & Pick<Advert, 'capacity' | 'running'>,
  obstacle: Decline | null,
): Decline | null {
  if (capacity === 0) return decline({ code: 'no-capacity' });
  const missing = requirement.explicit ? findMissingSpecialties(requirement.specialties, { specialties }) : null;
  return missing ?? obstacle ?? (running >= capacity ? decline({ code: 'busy', running, capacity }) : null);
}

/** The causes that stop all attempts of a PC. Any other cause in an advert stops only its agents. */
const causesOfWholePc: readonly Cause['code'][] = ['draining', 'paused', 'no-executor'];

/** Predicts another PC's decline from its advert. The PC may still decline for a reason that it does not advertise. */
export function predictDecline(
  advert: Advert,
  { requires, repository }: Pick<Draft, 'requires' | 'repository'>,
  needsAgent = true,
): Decline | null {
  const { unavailable, noGitHub } = advert;
  if (unavailable !== null && (needsAgent || causesOfWholePc.includes(unavailable.why.code)))
    return findDecline(requires, advert, decline(unavailable.why, unavailable.until));
  return findDecline(
    requires,
    advert,
    repository.type === 'github' && noGitHub !== undefined ? decline(noGitHub) : null,
  );
}

/** Whether a PC's advert suggests that it will bid for the task, now or when a slot is free. */
export function seemsAble(advert: Advert, draft: Pick<Draft, 'requires' | 'repository'>, needsAgent = true): boolean {
  const { repository } = draft;
  if (repository.type === 'path' && (repository.host as string) !== advert.peer) return false;
  return predictDecline({ ...advert, running: 0 }, draft, needsAgent) === null;
}
