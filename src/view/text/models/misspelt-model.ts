import { findClosestWord } from '../../../base/text/closest-word.ts';
import { claudeFamilies, familyOf } from '../../../protocol/values/attempt/model-family.ts';

/**
 * Returns the model that a person has probably meant, such as `sonnet` for `sonet`, or null. A name with a digit or a
 * dash passes, because a gateway may call a model `opus-4`.
 */
export function correctModelName(name: string): string | null {
  const [, word, suffix = ''] = /^([a-z]+)(\[1m\])?$/i.exec(name) ?? [];
  const family = word === undefined || familyOf(name) !== null ? null : findClosestWord(word, claudeFamilies);
  return family && `${family}${suffix}`;
}
