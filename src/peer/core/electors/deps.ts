import type { Members } from '../mesh/members.ts';
import type { Membership } from '../mesh/membership.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Catalogue } from '../tasks/catalogue.ts';
import type { ElectorateHealer } from './electorate-healer.ts';
import type { Registers } from './registers.ts';

/**
 * Dependencies shared by the elector and leader state machines. A state machine may read every dependency, and must
 * document which ones it modifies.
 */
export interface ElectorDeps {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly membership: Membership;
  readonly members: Members;
  readonly registers: Registers;
  /** Decides when a task moves to new electors, and chooses them. */
  readonly healer: ElectorateHealer;
}
