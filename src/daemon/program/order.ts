import { statSync } from 'node:fs';
import { findPackageJSON } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { z } from 'zod';
import type { Home } from '../../peer/home/home.ts';
import type { Sign, Verify } from '../../protocol/record.ts';
import { toBytes } from '../../protocol/values/cbor.ts';
import { peerIdSchema } from '../../protocol/values/ids.ts';
import { cliOf, ifUnpacked, readJson, writeJson } from './choice.ts';
import { cliPath } from './own-program.ts';

/** What a person wants all PCs of the mesh to run. It travels from peer to peer, and the newest one applies. */
export const orderSchema = z.object({
  /** The SHA-256 of the package that the person has confirmed. */
  hash: z.string().regex(/^[0-9a-f]{64}$/),
  version: z.string().max(50),
  /** In milliseconds since 1970, by the clock of the PC where the person was. */
  at: z.int().positive(),
  by: peerIdSchema,
  /** In base64, by the peer of that PC. */
  signature: z.string().max(100),
});
export type UpdateOrder = z.infer<typeof orderSchema>;
type Unsigned = Omit<UpdateOrder, 'signature'>;

/** The first word keeps this apart from everything else that peers sign. */
const signedPart = ({ hash, version, at, by }: Unsigned): Uint8Array => toBytes(['update', hash, version, at, by]);

export const signOrder = (order: Unsigned, sign: Sign): UpdateOrder => ({
  ...order,
  signature: Buffer.from(sign(signedPart(order))).toString('base64'),
});

export const isSigned = (order: UpdateOrder, verify: Verify): boolean =>
  verify(order.by, signedPart(order), Buffer.from(order.signature, 'base64'));

const keptSchema = orderSchema.extend({
  /** This PC has followed it once, or ignores it. What a person changes here later is up to them. */
  isSettled: z.boolean(),
  /** The installed program when the order came. */
  installed: z.string(),
  /** The PCs that have begun their change and have not reported success. They stop the rollout, also while they are off. */
  unfinished: z.array(peerIdSchema).default([]),
  /** This PC has changed before all others. */
  isFirst: z.boolean().default(false),
});
export type KeptOrder = z.infer<typeof keptSchema>;

const fileOf = ({ programs }: Home): string => join(programs, 'order.json');

export const readOrder = (home: Home): KeptOrder | null => keptSchema.safeParse(readJson(fileOf(home))).data ?? null;

export const keepOrder = (home: Home, order: KeptOrder): void => writeJson(fileOf(home), order);

/**
 * Whether the order would downgrade this PC: its version is not higher, and the PC has joined the mesh or has got its
 * program after the order. npm gives all files one modification time, so `ctime` shows when it installed them.
 */
export function isOutdated({ at, version }: UpdateOrder, home: Home, current: string | null): boolean {
  const program = ifUnpacked(home, current);
  const manifest = findPackageJSON(pathToFileURL(program === null ? cliPath : cliOf(home, program))) ?? '';
  const joinedAt = statSync(home.identity, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const [ordered = '', own = ''] = [version, Object(readJson(manifest)).version].map(
    (one) => `${one}`.split(/[-+]/)[0],
  );
  return (
    at < Math.max(statSync(manifest).ctimeMs, joinedAt) && ordered.localeCompare(own, 'en', { numeric: true }) <= 0
  );
}
