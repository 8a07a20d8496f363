import { usageError } from '../../base/exit.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import type { Context } from '../context.ts';

/** Resolves `repo` to `owner/name`. If `repo` is absent or is the path of a clone, uses the clone's origin. */
export async function resolveHostedRepository(
  context: Context,
  repo: string | undefined,
  use: 'watched' | 'given with a number' = 'watched',
): Promise<string> {
  const { resolveRepository } = await import('../../daemon/requests/draft.ts');
  const fix = 'go to your clone, or add --repo OWNER/NAME';
  const noCloneMessage = (): string => `no repository was given: ${fix}`;
  const noOriginMessage = (path: string): string =>
    `${path} was not cloned from GitHub, so it cannot be ${use}: ${fix}`;
  const resolved = await resolveRepository(
    context,
    { repo },
    { 'not-a-repository': noCloneMessage, 'no-origin': noCloneMessage },
  );
  const repository =
    resolved.type === 'path'
      ? await resolveRepository(
          { ...context, cwd: resolved.path },
          {},
          { 'no-origin': () => noOriginMessage(resolved.path) },
        )
      : resolved;
  if (repository.type === 'github') return `${repository.owner}/${repository.name}`;
  const { url: serverUrl } = forgeAddress(context.env);
  throw usageError(`only repositories on ${serverUrl} can be ${use}: ${fix}`);
}
