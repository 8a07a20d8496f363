/** Compares this PC's settings with those that the other PCs have shared. This file is pure. */

import { isDeepStrictEqual } from 'node:util';
import { reserveFor } from '../../agents/settings/attempt-settings.ts';
import { entryFor, isNameOf } from '../../agents/settings/lookup.ts';
import { resolveRepositorySettings } from '../../agents/settings/repository-settings.ts';
import { normalizeSharedFile } from '../../agents/specialists/portable-file.ts';
import { toSetupDigest } from '../../daemon/settings/setup-digests.ts';
import { resolveAttemptSettings } from '../../daemon/startup/start-options.ts';
import type { Config } from '../../peer/home/config.ts';
import { findSetting, type SettingName, settingRows } from '../../peer/home/settings/table.ts';
import { indexSpecialists, type SettingsDocument, type SharedSettings } from '../../protocol/mesh/shared-settings.ts';
import { formatRepository } from '../../protocol/task/repository.ts';
import type { RepositoryNames } from '../../protocol/watching/repository-names.ts';

/** One value. `subject` is the repository of a setting per repository, or the name of a specialist. */
export interface SettingValue {
  readonly setting: string;
  readonly subject: string | null;
  /** Null on another PC that lacks a setting which this PC has. */
  readonly value: unknown;
}

export interface SettingRow extends SettingValue {
  /** Null for this PC. */
  readonly from: SettingsDocument | null;
}

export interface Comparison {
  readonly applying: readonly SettingRow[];
  readonly different: readonly SettingRow[];
}

/** `own` is what this PC would share. `watched` has the current and former names of the watched repositories. */
export function compareSettings(
  config: Config,
  own: SharedSettings,
  otherPcs: readonly SettingsDocument[],
  watched: readonly RepositoryNames[],
): Comparison {
  const ownValues = listSharedValues(own, watched);
  const commands = [...new Set(otherPcs.flatMap(({ settings }) => Object.keys(settings.verify)))].flatMap((key) =>
    listBorrowedCommands(namesOfKey(key, watched), { config, otherPcs }),
  );
  const borrowed = withoutRepeats([
    ...listBorrowedReserves(own, otherPcs),
    ...commands,
    ...listBorrowedSpecialists(own, otherPcs),
  ]);
  const different = otherPcs.flatMap((from) => {
    const values = listSharedValues(from.settings, watched);
    const isUsedHere = (one: SettingValue): boolean =>
      [...ownValues, ...borrowed].some((used) => isSamePlace(used, one) && isDeepStrictEqual(used.value, one.value));
    // That PC borrows the other settings from this one.
    const lacking = ownValues
      .filter((one) => ['listed', 'named'].includes(findSetting(one.setting)?.reach ?? '') && !isDefault(one))
      .filter((one) => !values.some((other) => isSamePlace(one, other)))
      .map((one) => ({ ...one, value: null }));
    const isSameDefault = (one: SettingValue): boolean =>
      isDefault(one) && !ownValues.some((used) => isSamePlace(used, one));
    return [...values.filter((one) => !isUsedHere(one) && !isSameDefault(one)), ...lacking].map((one) => ({
      ...one,
      from,
    }));
  });
  const ownRows = [...listValues(config), ...listSpecialists(own)].map((one) => ({ ...one, from: null }));
  return { applying: [...ownRows, ...borrowed], different };
}

interface Sources {
  readonly config: Config;
  readonly otherPcs: readonly SettingsDocument[];
}

/** Returns the values of a per-repository setting that an attempt on this PC would use. */
export function listRepositoryRows(
  setting: SettingName,
  names: RepositoryNames,
  sources: Sources,
): readonly SettingRow[] {
  const own = entryFor<unknown>(names, Object(sources.config[setting]));
  const ownRows = own === null ? [] : [{ setting, subject: own[0], value: own[1], from: null }];
  return [...ownRows, ...(setting === 'verify' ? listBorrowedCommands(names, sources) : [])];
}

function listBorrowedCommands(names: RepositoryNames, { config, otherPcs }: Sources): readonly SettingRow[] {
  const { borrowedCommands = [] } = resolveRepositorySettings(names, { ...resolveAttemptSettings(config), otherPcs });
  const subject = formatRepository(names[0]);
  return borrowedCommands.flatMap(({ command, peer }) =>
    otherPcs.filter((from) => from.peer === peer).map((from) => ({ setting: 'verify', subject, value: command, from })),
  );
}

const listBorrowedReserves = (own: SharedSettings, otherPcs: readonly SettingsDocument[]): readonly SettingRow[] =>
  own.agents.flatMap((agent) => {
    const { percent, borrowedFrom } = reserveFor({ planReservePercent: own.planReservePercent, otherPcs }, agent);
    const from = otherPcs.find(({ name }) => name === borrowedFrom);
    return from ? [{ setting: 'planReservePercent', subject: null, value: percent, from }] : [];
  });

const listBorrowedSpecialists = (own: SharedSettings, otherPcs: readonly SettingsDocument[]): readonly SettingRow[] =>
  [...indexSpecialists(otherPcs).values()]
    .filter((copy) => own.specialists.every(({ name }) => name !== copy.name))
    .flatMap((copy) => listSpecialists({ specialists: [copy] }).map((one) => ({ ...one, from: copy.from })));

const withoutRepeats = (rows: readonly SettingRow[]): readonly SettingRow[] =>
  rows.filter(
    (row, index) => index === rows.findIndex((one) => isSamePlace(one, row) && isDeepStrictEqual(one.value, row.value)),
  );

/** Returns the names of the repository that a key of a per-repository setting stands for. */
function namesOfKey(key: string, watched: readonly RepositoryNames[]): RepositoryNames {
  const [, owner, name] = /^([\w-]+)\/([\w.-]+)$/.exec(key) ?? [];
  return (
    watched.find((names) => isNameOf(names, key)) ?? [
      owner && name ? { type: 'github', owner, name } : { type: 'git', url: key },
    ]
  );
}

/** In the order of the reference. A later release may share settings that this one does not know. */
const listValues = (config: Readonly<Record<string, unknown>>): readonly SettingValue[] =>
  settingRows.flatMap(([setting, { type }]): readonly SettingValue[] => {
    const value = config[setting] ?? null;
    if (value === null) return [];
    if (!type.isPerRepository) return [{ setting, subject: null, value }];
    return Object.entries(Object(value)).map(([subject, one]) => ({ setting, subject, value: one }));
  });

const listSpecialists = ({ specialists }: Pick<SharedSettings, 'specialists'>): readonly SettingValue[] =>
  specialists.map((one) => ({
    setting: 'specialist',
    subject: one.name,
    value: { model: one.model, file: normalizeSharedFile(one) },
  }));

/** PCs may have stored the settings of a renamed repository under different names, so each gets the current one. */
function listSharedValues(shared: SharedSettings, watched: readonly RepositoryNames[]): readonly SettingValue[] {
  const { listed, verify, lend, planReservePercent } = shared;
  const values = listValues({ ...listed, verify, lend, planReservePercent }).map((one) =>
    one.subject === null ? one : { ...one, subject: formatRepository(namesOfKey(one.subject, watched)[0]) },
  );
  return [...values.map((one) => ({ ...one, value: toComparableValue(one) })), ...listSpecialists(shared)];
}

function toComparableValue({ setting, value }: SettingValue): unknown {
  if (setting === 'setup') return toSetupDigest(value);
  return Array.isArray(value) ? value.toSorted() : value;
}

/** Names of repositories on a forge ignore case. */
export const isSamePlace = (a: SettingValue, b: SettingValue): boolean =>
  a.setting === b.setting && a.subject?.toLowerCase() === b.subject?.toLowerCase();

const isDefault = ({ setting, value }: SettingValue): boolean => value === findSetting(setting)?.default;
