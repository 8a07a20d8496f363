import { normalizeRepositoryName } from '../../agents/intake/repository.ts';
import { isNameOf } from '../../agents/settings/lookup.ts';
import { readNamesWithOrigin } from '../../agents/settings/origin-names.ts';
import { usageError } from '../../base/exit.ts';
import { resolveRepository } from '../../daemon/requests/draft.ts';
import { withServer } from '../../forge/http/address.ts';
import { type Setting, settingRows, settings } from '../../peer/home/settings/table.ts';
import { formatRepository, type Repository } from '../../protocol/task/repository.ts';
import type { ForgeIdentity, RepositoryNames } from '../../protocol/watching/repository-names.ts';
import { type Context, clientOf } from '../context.ts';
import { fetchNames, fetchWatchedNames } from '../forge/repository-names.ts';
import type { ConfigFlags, SettingKey } from './arguments.ts';
import type { SettingTarget } from './plan-edits.ts';

/** Finds out which repository a command is about, if the setting is one per repository. */
export async function resolveTarget(context: Context, key: SettingKey, { repo }: ConfigFlags): Promise<SettingTarget> {
  const { name, field } = key;
  const { type }: Setting = settings[name];
  if (field !== null && !type.hasFields) {
    const hint = type.isPerRepository ? ', and name a repository with --repo' : '';
    throw usageError(`${name} has no field ${JSON.stringify(field)}: write only ${name}${hint}`);
  }
  if (!type.isPerRepository) {
    const names = settingRows.flatMap(([known, row]) => (row.type.isPerRepository ? known : [])).join(', ');
    if (repo !== undefined) throw usageError(`${name} applies to all repositories: --repo is only for ${names}`);
    return { ...key, repository: null, names: null, isRepository: () => false, isFormerName: () => false };
  }
  const needsRepository = () => `${name} is set for each repository: go to your clone, or add --repo OWNER/NAME`;
  const texts = { 'not-a-repository': needsRepository, 'no-origin': needsRepository };
  const resolved = await resolveRepository(context, { repo }, texts);
  const identity = await identifyIfRenamed(context, resolved);
  const names = await readNamesWithOrigin(resolved, context.env, (one) => fetchNames(clientOf(context), one, identity));
  const [current] = names;
  const isKeyOf = (known: RepositoryNames, text: string): boolean =>
    isNameOf(known, normalizeRepositoryName(text, context.env));
  // A change for a folder leaves the entry of its origin as it is.
  const isRepository = (text: string): boolean => isKeyOf(current.type === 'path' ? [current] : names, text);
  const isFormerName = (text: string): boolean => isRepository(text) && !isKeyOf([current], text);
  return { ...key, repository: formatRepository(current), names, isRepository, isFormerName };
}

/**
 * A clone's remote keeps the former name of a renamed repository. Only the forge knows whether that name still leads to
 * the watched repository. If the forge cannot be asked, the name counts as given.
 */
async function identifyIfRenamed(context: Context, repository: Repository): Promise<ForgeIdentity | undefined> {
  const client = clientOf(context);
  if (repository.type !== 'github' || !(await client.isPeerRunning())) return undefined;
  const name = formatRepository(repository);
  const isFormer = (names: RepositoryNames): boolean => isNameOf(names, name) && !isNameOf([names[0]], name);
  if (!(await fetchWatchedNames(client)).some(isFormer)) return undefined;
  const { createForgeResolver } = await import('../../forge/open.ts');
  const forge = (await createForgeResolver(context.env))(withServer({ repository }, context.env).repository);
  return 'noAccess' in forge ? undefined : forge.identify?.().catch(() => undefined);
}
