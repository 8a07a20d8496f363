import { claimMutants } from './mistakes/claims.ts';
import { crowdMutants } from './mistakes/crowds.ts';
import { generationMutants } from './mistakes/generations.ts';
import { leaseMutants } from './mistakes/lease.ts';
import { memberMutants } from './mistakes/members.ts';
import { modelMutants } from './mistakes/models.ts';
import { moneyMutants } from './mistakes/money.ts';
import { noteMutants } from './mistakes/notes.ts';
import { orphanMutants } from './mistakes/orphans.ts';
import { placementMutants } from './mistakes/placement.ts';
import { pruningMutants } from './mistakes/pruning.ts';
import { publishingMutants } from './mistakes/publishing.ts';
import { registerMutants } from './mistakes/register.ts';
import { savedWorkMutants } from './mistakes/saved-work.ts';
import { versionMutants } from './mistakes/versions.ts';
import { watchMutants } from './mistakes/watches.ts';
import { workMoveMutants } from './mistakes/work-moves.ts';
import type { Mutant } from './mutant.ts';

export const mutants: readonly Mutant[] = [
  ...leaseMutants,
  ...registerMutants,
  ...generationMutants,
  ...publishingMutants,
  ...savedWorkMutants,
  ...noteMutants,
  ...placementMutants,
  ...workMoveMutants,
  ...claimMutants,
  ...orphanMutants,
  ...moneyMutants,
  ...modelMutants,
  ...pruningMutants,
  ...watchMutants,
  ...memberMutants,
  ...versionMutants,
  ...crowdMutants,
];

export const mutantCalled = (id: string): Mutant | undefined => mutants.find((mutant) => mutant.id === id);
