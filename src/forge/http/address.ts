import type { Environment } from '../../base/process-context.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { giteaAddress } from '../gitea/address.ts';
import { gitHubAddress } from '../github/settings.ts';
import type { ForgeAddress } from '../server.ts';

/** Says which forge this PC uses. Unlike `open.ts`, this module is quick to load. */
export const forgeAddress = (env: Environment): ForgeAddress => giteaAddress(env) ?? gitHubAddress(env);

/** Returns the pages on which a user revokes a token of this PC's forge. */
export function listTokenPages(env: Environment): readonly string[] {
  const paths = giteaAddress(env) ? ['/user/settings/applications'] : ['/settings/tokens', '/settings/applications'];
  return paths.map((path) => forgeAddress(env).url + path);
}

/** For a repository that is not on this PC's forge. Empty if the user has chosen that forge. */
export const formatOtherForgeHint = (env: Environment): string =>
  forgeAddress(env).url === 'https://github.com' ? '. For a Gitea, set GITEA_SERVER_URL and GITEA_TOKEN' : '';

/** Names this PC's forge in a draft that names none. */
export function withServer<T extends Pick<Draft, 'repository'>>(draft: T, env: Environment): T {
  const { id: server } = forgeAddress(env);
  const { repository } = draft;
  return repository.type === 'github' && server !== undefined
    ? { ...draft, repository: { server, ...repository } }
    : draft;
}
