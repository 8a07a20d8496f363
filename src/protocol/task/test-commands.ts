/**
 * The test commands that people have configured for a repository. Each PC has its own settings, so a verdict records
 * the commands that it was made with (rule W5 in docs/internals/protocol.md).
 */
import { z } from 'zod';

export const testCommandsSchema = z.object({
  /** The `checkIdOf` each command, sorted. */
  ids: z.array(z.int().nonnegative()).readonly(),
  /** True for the PC's own `verify`, which replaces the repository's checks. Other PCs' commands add to those checks. */
  isOnly: z.boolean(),
});
export type TestCommands = z.infer<typeof testCommandsSchema>;

/** Stands for the commands where they have no room. It is 0 if nothing is configured. */
export const digestOf = ({ ids, isOnly }: TestCommands): number =>
  ids.reduce((digest, id) => (Math.imul(digest, 31) + id) >>> 0, Number(isOnly));

/** Whether a PC with `own` runs everything that a PC with `other` runs. A verdict of an older release records nothing. */
export function includesCommands(own: TestCommands | undefined, other: TestCommands | undefined): boolean {
  if (own === undefined || other === undefined) return true;
  return (other.isOnly || !own.isOnly) && other.ids.every((id) => own.ids.includes(id));
}

export const areOtherDigests = (a: number | undefined, b: number | undefined): boolean =>
  a !== undefined && b !== undefined && a !== b;
