/** Reads `--model NAME`, the only option that a comment can have. Phones and editors turn `--` into other dashes. */
import { claudeAliasPattern, familyOf } from '../../../protocol/values/attempt/model-family.ts';
import { modelPattern } from '../../../protocol/values/names.ts';
import { correctModelName } from '../../../view/text/models/misspelt-model.ts';

const optionPattern = /^( {0,3}\/peer:?(\s+retry)?)\s+[\p{Pd}\u2212]{1,2}model(?:\s*[=:]\s*|\s+)(\S{1,110})(.*)$/isu;
const otherOptionPattern = /^(?:retry|approve)\s+(?:-[a-z]\b(?!['’])|(?:--|[\u2010-\u2015\u2212]{1,2})[a-z]|-model\b)/i;

const unquote = (word: string): string => word.replace(/^[`"'“‘]+|[`"'”’.,:;!]+$/g, '');

/**
 * Splits `/peer retry --model opus be brief` into the model and the line without the option. Without `retry`, the name
 * must be of a known family, because `/peer --model is ignored by the CLI` is a message for the agent.
 */
export function splitModelOption(line: string): { readonly model: string; readonly line: string } | null {
  const [, command, retry, word = '', rest] = optionPattern.exec(line) ?? [];
  const name = unquote(word);
  if (!modelPattern.test(name) || correctModelName(name) !== null) return null;
  if (retry === undefined && !familyOf(name)?.name) return null;
  return { model: claudeAliasPattern.test(name) ? name.toLowerCase() : name, line: `${command}${rest}` };
}

/** Returns `retry --model sonnet` if the text after `/peer` is `retry --model sonet`. Null if no model is misspelt. */
export function correctModelOption(argumentText: string): string | null {
  const [, , retry, word = ''] = optionPattern.exec(`/peer ${argumentText}`) ?? [];
  const model = correctModelName(unquote(word));
  return model && `${retry === undefined ? '' : 'retry '}--model ${model}`;
}

/**
 * Whether the text after `/peer` has a misspelt model, or another option directly after `retry` or `approve`. A dash that
 * stands alone is punctuation.
 */
export const hasOptionAfterCommand = (argumentText: string): boolean =>
  otherOptionPattern.test(argumentText) || correctModelOption(argumentText) !== null;
