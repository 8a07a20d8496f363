import { sanitizeLine } from '../../base/console-text.ts';
import { maskAssignments } from '../../base/secrets/commands.ts';
import { formatJson } from '../../base/user-input/json-edit.ts';
import { isSetupDigest } from '../../daemon/settings/setup-digests.ts';
import type { SettingValue } from './compare.ts';

/** Leaves out a specialist's text, and masks secrets. Who knows the target of `notify` can read or send its messages. */
export function toShownValue({ setting, value }: Pick<SettingValue, 'setting' | 'value'>): unknown {
  if (setting === 'specialist') return { model: Object(value).model ?? 'default' };
  if (typeof value !== 'string') return value;
  if (setting === 'setup' && isSetupDigest(value)) return '(a command that only that PC shows)';
  if (setting !== 'notify') return maskAssignments(value);
  return /^https?:/i.test(value) ? `${URL.parse(value)?.origin}/***` : maskAssignments(value).replace(/\s.*/s, ' ***');
}

export function formatValue(value: unknown): string {
  if (value === null) return '(not set)';
  if (typeof value !== 'object') return sanitizeLine(String(value));
  if (Array.isArray(value)) return value.map(formatValue).join(', ');
  const formatField = (one: unknown): string => (typeof one === 'object' ? formatJson(one) : String(one));
  const fields = Object.entries(value).map(([key, one]) => `${key}=${formatField(one)}`);
  return sanitizeLine(fields.join(', '));
}
