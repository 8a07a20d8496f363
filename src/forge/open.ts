import { tmpdir } from 'node:os';
import type { Environment } from '../base/process-context.ts';
import type { ForgeResolver } from './forge.ts';
import { GitForge } from './git/git-forge.ts';
import { GitHub } from './github/api/github.ts';
import { gitHubSettings } from './github/api/settings.ts';
import { GitHubForge } from './github/code-host.ts';

/**
 * Returns a function that selects the forge of a repository, using this PC's login. `scratchDir` holds temporary files.
 */
export function createForgeResolver(env: Environment, scratchDir: string = tmpdir()): ForgeResolver {
  const settings = gitHubSettings(env);
  const github = new GitHub(settings);
  return (repository, fork) => {
    switch (repository.type) {
      case 'github':
        return settings.login.isAvailable
          ? new GitHubForge(github, repository, scratchDir, fork)
          : { noAccess: { code: 'no-token' } };
      case 'git':
        return new GitForge(repository.url, scratchDir);
      case 'path':
        return new GitForge(repository.path, scratchDir);
    }
  };
}
