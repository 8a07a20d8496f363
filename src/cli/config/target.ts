import { normalizeRepositoryName } from '../../agents/intake/repository.ts';
import { isNameOf } from '../../agents/settings/lookup.ts';
import { readNamesWithOrigin } from '../../agents/settings/origin-names.ts';
import { usageError } from '../../base/exit.ts';
import { resolveRepository } from '../../daemon/requests/draft.ts';
import { type Setting, settingRows, settings } from '../../peer/home/settings/table.ts';
import { formatRepository } from '../../protocol/task/repository.ts';
import { type Context, clientOf } from '../context.ts';
import { fetchNames } from '../forge/repository-names.ts';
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
    return { ...key, repository: null, names: null, isRepository: () => false };
  }
  const needsRepository = () => `${name} is set for each repository: go to your clone, or add --repo OWNER/NAME`;
  const texts = { 'not-a-repository': needsRepository, 'no-origin': needsRepository };
  const resolved = await resolveRepository(context, { repo }, texts);
  const repository = formatRepository(resolved);
  const names = await readNamesWithOrigin(resolved, context.env, (one) => fetchNames(clientOf(context), one));
  // A change for a folder leaves the entry of its origin as it is.
  const ownNames = resolved.type === 'path' ? ([resolved] as const) : names;
  const isRepository = (text: string): boolean => isNameOf(ownNames, normalizeRepositoryName(text, context.env));
  return { ...key, repository, names, isRepository };
}
