import { usageError } from '../../base/exit.ts';
import { findClosestWord } from '../../base/text/closest-word.ts';
import { explainOtherPeriod, type SettingName, settingNames, settingRows } from '../../peer/home/settings/table.ts';

export interface ConfigFlags {
  readonly repo?: string;
  readonly add?: boolean;
  readonly json?: boolean;
}

/** `agentLimits.memoryGiB` has the field `memoryGiB`. */
export interface SettingKey {
  readonly name: SettingName;
  readonly field: string | null;
}

const simplify = (name: string): string => name.toLowerCase().replaceAll(/[\s"'_-]/g, '');

/** Accepts any letter case, and dashes as in the flags of `peer start`. */
function parseKey(text: string): SettingKey {
  const [typed = '', ...fields] = text.split('.');
  const [name] = settingRows.find(([known]) => simplify(known) === simplify(typed)) ?? [];
  if (name !== undefined) return { name, field: fields.length === 0 ? null : fields.join('.') };
  const containing = settingNames.find((known) => typed.length > 2 && simplify(known).includes(simplify(typed)));
  const nearest = findClosestWord(typed, settingNames) ?? containing;
  const hint = nearest === undefined ? `the settings are ${settingNames.join(', ')}` : `did you mean ${nearest}?`;
  throw usageError(`${JSON.stringify(typed.slice(0, 60))} is not a setting: ${explainOtherPeriod(typed) ?? hint}`);
}

/** Shell completion reads `words`. */
export const keyParser = Object.assign(parseKey, { words: settingNames });
