/** An install command may hold a password, as in `bundle config HOST user:pass`. Other PCs only need to compare it. */
import { hash } from 'node:crypto';
import { toComparableCommand } from '../../base/secrets/commands.ts';
import { secrets } from '../../base/secrets/secrets.ts';

export const isSetupDigest = (value: unknown): boolean =>
  typeof value === 'string' && /^sha256:[\da-f]{16}$/.test(value);

/** Keeps `false`, and a digest. The masked text in a document of 0.10.0 gets the same digest as its command. */
export function toSetupDigest(value: unknown): unknown {
  if (typeof value !== 'string' || isSetupDigest(value)) return value;
  const masked = secrets.redactRegistered(toComparableCommand(value));
  return `sha256:${hash('sha256', masked).slice(0, 16)}`;
}
