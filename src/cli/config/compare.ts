/** Compares this PC's settings with those that the other PCs have shared. This file is pure. */
import { isDeepStrictEqual } from 'node:util';
import { reserveFor } from '../../agents/attempt/attempt-settings.ts';
import type { Config } from '../../peer/home/config.ts';
import { findSetting, settingRows } from '../../peer/home/settings/table.ts';
import { indexSpecialists, type SettingsDocument, type SharedSettings } from '../../protocol/mesh/shared-settings.ts';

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

/** `own` is what this PC would share. */
export function compareSettings(
  config: Config,
  own: SharedSettings,
  otherPcs: readonly SettingsDocument[],
): Comparison {
  const ownValues = listSharedValues(own);
  const borrowed = listBorrowed(own, otherPcs);
  const different = otherPcs.flatMap((from) => {
    const values = listSharedValues(from.settings);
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

function listBorrowed(own: SharedSettings, otherPcs: readonly SettingsDocument[]): readonly SettingRow[] {
  const ownValues = listSharedValues(own);
  const reserves = own.agents.flatMap((agent) => {
    const { percent, borrowedFrom } = reserveFor({ planReservePercent: own.planReservePercent, otherPcs }, agent);
    const from = otherPcs.find(({ name }) => name === borrowedFrom);
    return from ? [{ setting: 'planReservePercent', subject: null, value: percent, from }] : [];
  });
  const commands = otherPcs.flatMap((from) =>
    listValues({ verify: from.settings.verify }).flatMap((one) => (one.value === false ? [] : { ...one, from })),
  );
  const specialists = [...indexSpecialists(otherPcs).values()].flatMap((copy) =>
    listSpecialists({ specialists: [copy] }).map((one) => ({ ...one, from: copy.from })),
  );
  return [...reserves, ...commands, ...specialists].filter(
    (row, index, all) =>
      !ownValues.some((one) => isSamePlace(one, row)) &&
      index === all.findIndex((one) => isSamePlace(one, row) && isDeepStrictEqual(one.value, row.value)),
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
  specialists.map(({ name, model, file }) => ({ setting: 'specialist', subject: name, value: { model, file } }));

function listSharedValues(shared: SharedSettings): readonly SettingValue[] {
  const { listed, verify, lend, planReservePercent } = shared;
  const values = listValues({ ...listed, verify, lend, planReservePercent });
  const inAnyOrder = values.map((one) => (Array.isArray(one.value) ? { ...one, value: one.value.toSorted() } : one));
  return [...inAnyOrder, ...listSpecialists(shared)];
}

/** Names of repositories on a forge ignore case. */
export const isSamePlace = (a: SettingValue, b: SettingValue): boolean =>
  a.setting === b.setting && a.subject?.toLowerCase() === b.subject?.toLowerCase();

const isDefault = ({ setting, value }: SettingValue): boolean => value === findSetting(setting)?.default;
