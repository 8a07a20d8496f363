import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Environment } from '../../base/process-context.ts';
import { locateHome } from '../../peer/home/home.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import type { LiveSettings } from './live-settings.ts';

type Requirements = Draft['requires'];

/** Whether a person has named a specialty whose specialist may come from another PC. */
const mayBorrowSpecialist = ({ specialties, isGuess, specialist }: Requirements): boolean =>
  !isGuess && specialties.length > 0 && !specialties.includes(specialist?.name ?? '');

/** Embeds the user's specialist in a task's requirements. The slow parser is loaded only if there may be one. */
export async function withSpecialist(
  requires: Requirements,
  env: Environment,
  warn: (text: string) => void,
): Promise<Requirements> {
  const { folder, sharedSettings } = locateHome(env);
  const mayBorrow = mayBorrowSpecialist(requires) && existsSync(sharedSettings);
  const otherPcs = mayBorrow ? await (await import('./records.ts')).loadOtherPcs(env) : [];
  const hasCopies = otherPcs.some(({ settings }) => settings.specialists.length > 0);
  if (!hasCopies && !existsSync(join(folder, 'agents'))) return requires;
  const { embedUserSpecialist } = await import('../../agents/specialists/catalogue.ts');
  return embedUserSpecialist(requires, folder, otherPcs, warn);
}

/** Completes a draft that may have been built before the settings of other PCs arrived. */
export async function withBorrowedSpecialist(
  draft: Draft,
  env: Environment,
  settings: Pick<LiveSettings, 'waitForExchange' | 'hasSpecialist'>,
): Promise<Draft> {
  const { requires } = draft;
  if (!mayBorrowSpecialist(requires)) return draft;
  await settings.waitForExchange();
  if (!requires.specialties.some((name) => settings.hasSpecialist(name))) return draft;
  return { ...draft, requires: await withSpecialist(requires, env, () => {}) };
}
