import type { RepositoryName } from '../../../src/forge/names.ts';
import { openForge } from '../../../src/forge/open.ts';
import type { ForgeOptions, ForgeRepository } from '../../../src/forge/server.ts';
import type { Gitea } from '../../support/gitea/server.ts';

/** The repository as the mesh sees it. */
export const clientOf = (
  gitea: Gitea,
  { owner, name }: RepositoryName,
  user = gitea.bot,
  options: ForgeOptions = {},
): ForgeRepository => openForge(gitea.envOf(user), options).repository({ owner, name });
