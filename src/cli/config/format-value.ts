import { sanitizeLine } from '../../base/console-text.ts';
import { maskAssignments } from '../../base/secrets/commands.ts';
import { formatJson } from '../../base/user-input/json-edit.ts';
import { isSetupDigest } from '../../daemon/settings/setup-digests.ts';
import { maskSecret } from '../../peer/home/settings/secret-values.ts';
import type { SettingValue } from './compare.ts';

/** Leaves out a specialist's text, and masks secrets. */
export function toShownValue({ setting, value }: Pick<SettingValue, 'setting' | 'value'>): unknown {
  if (setting === 'specialist') return { model: Object(value).model ?? 'default' };
  if (setting === 'setup' && typeof value === 'string' && isSetupDigest(value))
    return '(a command that only that PC shows)';
  return maskSecret(setting, typeof value === 'string' ? maskAssignments(value) : value);
}

export function formatValue(value: unknown): string {
  if (value === null) return '(not set)';
  if (typeof value !== 'object') return sanitizeLine(String(value));
  if (Array.isArray(value)) return value.map(formatValue).join(', ');
  const formatField = (one: unknown): string => (typeof one === 'object' ? formatJson(one) : String(one));
  const fields = Object.entries(value).map(([key, one]) => `${key}=${formatField(one)}`);
  return sanitizeLine(fields.join(', '));
}
