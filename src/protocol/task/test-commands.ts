/**
 * The test commands that people have configured for a repository. Each PC has its own settings, so a verdict records
 * the commands that it was made with (rule W5 in docs/internals/protocol.md).
 */
import { z } from 'zod';
import { peerIdSchema } from '../values/ids.ts';

export const testCommandsSchema = z.object({
  /** The `checkIdOf` each command, sorted. */
  ids: z.array(z.int().nonnegative()).readonly(),
  /** True for the PC's own `verify`, which replaces the repository's checks. Other PCs' commands add to those checks. */
  isOnly: z.boolean(),
});
export type TestCommands = z.infer<typeof testCommandsSchema>;

/** A result has room for this many ids. */
export const maxAwaitedCommands = 8;

/**
 * Reserves a task for the PC that has configured the test command with the id `command` (W6). It is 0 for a PC
 * that has no command, and is asked because of its rejection (W7).
 */
export const authorRunSchema = z.object({
  peer: peerIdSchema,
  command: z.int().nonnegative(),
  /** Set if more than this PC's result is open, so that this result alone must not change the pull request. */
  isPartial: z.literal(true).exactOptional(),
});
export type AuthorRun = z.infer<typeof authorRunSchema>;

/** Whether a PC with `own` runs everything that a PC with `other` runs. A verdict of an older release records nothing. */
export function includesCommands(own: TestCommands | undefined, other: TestCommands | undefined): boolean {
  if (own === undefined || other === undefined) return true;
  return (other.isOnly || !own.isOnly) && other.ids.every((id) => own.ids.includes(id));
}
