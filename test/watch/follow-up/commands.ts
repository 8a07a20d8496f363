import { type PullWish, runningWish } from '../../../src/watch/follow-up/plan/wish.ts';
import type { CommandSource } from '../../../src/watch/follow-up/pull-commands.ts';

/** The commands of a repository in which these logins may write, and in which people want what `wish` returns. */
export const commandsOf = (writers: readonly string[], wish: () => Partial<PullWish> = () => ({})): CommandSource => ({
  canRequestWork: async (login) => writers.includes(login),
  isWorkRequest: ({ body }) => body.startsWith('/peer '),
  readWish: async () => ({ ...runningWish, ...wish() }),
  listUpdateDecisions: async () => [],
  versionOf: wish,
});
