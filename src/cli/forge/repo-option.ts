/** `--repo` for the commands whose first argument may be the number of an issue or a pull request. */
import type { Command } from 'commander';
import type { Context } from '../context.ts';
import { resolveHostedRepository } from './hosted-repository.ts';

export const repoOption = ['--repo <repository>', "owner/name or a URL (default: the current clone's origin)"] as const;

/** Returns a `preAction` hook that turns `7` into `acme/shop#7`. A task's id, or `acme/tools#7`, stays as it is. */
export const applyRepoOption =
  (context: Context) =>
  async (command: Command): Promise<void> => {
    const { repo } = command.opts<{ repo?: string }>();
    if (repo === undefined) return;
    const slug = await resolveHostedRepository(context, repo, 'given with a number');
    const qualify = (reference: string): string => (/^\d{1,7}$/.test(reference) ? `${slug}#${reference}` : reference);
    const [references] = command.processedArgs as [string | readonly string[]];
    command.processedArgs[0] = typeof references === 'string' ? qualify(references) : references.map(qualify);
    command.setOptionValue('repo', undefined);
  };
