import type { Environment } from '../../base/process-context.ts';
import type { ForgeAddress } from '../server.ts';

/** Returns the Gitea or Forgejo that the environment names, or null. */
export function giteaAddress({ GITEA_SERVER_URL: text }: Environment): ForgeAddress | null {
  if (!text) return null;
  // All PCs compare this address, so it must not depend on spelling or hold a password. Other text may be a secret.
  const { origin = 'invalid:', pathname = '' } = (/^https?:/i.test(text) && URL.parse(text)) || {};
  const url = `${origin}${pathname.replace(/(?:\/api\/v1)?\/*$/, '')}`;
  return { name: 'Gitea', url, id: url, urlVariable: 'GITEA_SERVER_URL', loginAdvice: 'set GITEA_TOKEN' };
}
