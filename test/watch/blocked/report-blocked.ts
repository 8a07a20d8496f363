import { MeshComments } from '../../../src/forge/comments.ts';
import type { IssueName } from '../../../src/forge/names.ts';
import { Blockers } from '../../../src/watch/blocked/blocked-issues.ts';
import { toWaitNotice } from '../../../src/watch/blocked/wait-notice.ts';
import type { Setup } from '../../forge/github/setup.ts';

/** Reports an issue as blocked. The fake GitHub knows no dependencies between repositories, so they are given here. */
export async function reportBlocked(setup: Setup, issue: number, blockers: readonly IssueName[]): Promise<void> {
  const forge = setup.repository();
  const open = await forge.tracker.fetchIssue(issue);
  forge.tracker.listBlockers = async () => blockers.map((blocker) => ({ ...open, ...blocker }));
  const blockage = await new Blockers(forge, { rounds: () => [] }, Date.now).read(issue);
  await new MeshComments(forge).ensure(issue, toWaitNotice(blockage));
}
