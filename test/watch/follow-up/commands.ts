import { type DesiredPullState, runningState } from '../../../src/watch/follow-up/plan/desired-state.ts';
import type { CommandSource } from '../../../src/watch/follow-up/pull-commands.ts';

/** The commands of a repository in which these logins may write, and in which people want what `desired` returns. */
export const commandsOf = (
  writers: readonly string[],
  desired: () => Partial<DesiredPullState> = () => ({}),
): CommandSource => ({
  canRequestWork: async (login) => writers.includes(login),
  forgetPermissions: () => {},
  isWorkRequest: ({ body }) => body.startsWith('/peer '),
  readDesiredState: async () => ({ ...runningState, ...desired() }),
  listUpdateDecisions: async () => [],
  versionOf: desired,
});
