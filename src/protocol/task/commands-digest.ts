/** Apart from the schemas of `test-commands.ts`, because `peer status` must start without loading zod. */
import type { TestCommands } from './test-commands.ts';

/** Stands for the commands where they have no room. It is 0 if nothing is configured. */
export const digestOf = ({ ids, isOnly }: TestCommands): number =>
  ids.reduce((digest, id) => (Math.imul(digest, 31) + id) >>> 0, Number(isOnly));

/** The digest of a PC whose own `verify` is this command. */
export const digestOfAuthor = (command: number): number => digestOf({ ids: [command], isOnly: true });

export const areOtherDigests = (a: number | undefined, b: number | undefined): boolean =>
  a !== undefined && b !== undefined && a !== b;
