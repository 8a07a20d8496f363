/** Chooses what this PC shares of its config.json and its specialists. */

import { stat } from 'node:fs/promises';
import { toPortableFile } from '../../agents/specialists/portable-file.ts';
import { readUserSpecialists } from '../../agents/specialists/read-specialists.ts';
import type { Specialist } from '../../agents/specialists/specialist.ts';
import { maskAssignments } from '../../base/secrets/commands.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import type { Config } from '../../peer/home/config.ts';
import { settingRows } from '../../peer/home/settings/table.ts';
import type { SharedSettings, SharedSpecialist } from '../../protocol/mesh/shared-settings.ts';
import { toSetupDigest } from './setup-digests.ts';

/** A folder means nothing on another PC, and a URL with credentials must stay here. */
const isShareable = (repository: string): boolean =>
  !/^(?:\/|file:)/.test(repository) && secrets.redact(repository) === repository;

const withShareableKeys = <Value>(byRepository: Readonly<Record<string, Value>> = {}): Record<string, Value> =>
  Object.fromEntries(Object.entries(byRepository).filter(([repository]) => isShareable(repository)));

/** A test command that needs its secret then gives no result on another PC, and the work moves to this PC. */
const maskValues = <Data>(data: Data): Data =>
  secrets.redactDeep(data, (text) => secrets.redactRegistered(maskAssignments(text)));

export function toSharedSettings(
  config: Config,
  agents: readonly string[],
  specialists: readonly SharedSpecialist[],
): SharedSettings {
  const lend = Object.entries(withShareableKeys(config.lend));
  const listed = settingRows.flatMap(([name, { reach, type }]): readonly (readonly [string, unknown])[] => {
    const value = config[name];
    if (reach !== 'listed' || value === undefined) return [];
    if (!type.isPerRepository) return [[name, maskValues(value)]];
    const entries = Object.entries(withShareableKeys<unknown>(Object(value)));
    return [
      [
        name,
        Object.fromEntries(entries.map(([key, one]) => [key, name === 'setup' ? toSetupDigest(one) : one])),
      ] as const,
    ];
  });
  return {
    verify: maskValues(withShareableKeys(config.verify)),
    lend: Object.fromEntries(lend.map(([repository, files]) => [repository, Object.keys(files)])),
    planReservePercent: config.planReservePercent ?? null,
    agents: [...agents],
    specialists: [...specialists],
    listed: Object.fromEntries(listed),
  };
}

export const toSharedFile = (specialist: Specialist): string => secrets.redactUserInput(toPortableFile(specialist));

/** While a file has a mistake, no specialist of `earlier` is withdrawn. `home` is the peer's state folder. */
export async function readSharedSpecialists(
  home: string,
  earlier: readonly SharedSpecialist[] = [],
): Promise<{ readonly specialists: readonly SharedSpecialist[]; readonly paths: readonly string[] }> {
  const { specialists, problems } = await readUserSpecialists(home);
  const shared: SharedSpecialist[] = [];
  for (const specialist of specialists) {
    const { name, model, path } = specialist;
    const file = toSharedFile(specialist);
    shared.push({ name, file, model, modifiedAt: Math.floor((await stat(path)).mtimeMs) });
  }
  const kept = problems.length === 0 ? [] : earlier.filter(({ name }) => shared.every((one) => one.name !== name));
  return { specialists: [...shared, ...kept], paths: [...specialists, ...problems].map(({ path }) => path) };
}
