import { hash } from 'node:crypto';
import type { Environment } from '../../base/process-context.ts';
import { findAgentDescriptor } from './registry.ts';

/**
 * Returns an id for the API key or account that an executor uses, or null if unknown. PCs with the same id share usage
 * limits. The id is a hash because other peers see it.
 */
export async function accountHashOf(executor: string, env: Environment): Promise<string | null> {
  const secret = (await findAgentDescriptor(executor)?.findAccount?.(env)) ?? null;
  if (secret === null) return null;
  return hash('sha256', `issue-mesh account\n${secret}`).slice(0, 16);
}
