import { expect, test } from 'vitest';
import { secrets } from '../../../src/base/secrets/secrets.ts';
import { maskSecret, registerSecretSettings } from '../../../src/peer/home/settings/secret-values.ts';
import { settingRows } from '../../../src/peer/home/settings/table.ts';

const token = 'T0k3nOfTheHook4711abcd';
const secretNames = settingRows.filter(([, { isSecret }]) => isSecret).map(([name]) => name);

test.each(secretNames)('the token in %s is neither shown nor logged', (name) => {
  const url = `https://example.org/hook/${token}`;
  for (const value of [url, `https://example org/${token}`, `send --to ${token}`, { url }])
    expect(JSON.stringify(maskSecret(name, value))).not.toContain(token);
  registerSecretSettings({ [name]: url });
  expect(secrets.redact(`POST ${url} failed`)).not.toContain(token);
});

test('a command keeps its program, and another setting its value', () => {
  expect([maskSecret('notify', 'tell-me --loud'), maskSecret('name', 'my desk')]).toEqual(['tell-me ***', 'my desk']);
  registerSecretSettings({ notify: 'tell-me --loud' });
  expect(secrets.redact('tell-me --loud')).toBe('tell-me --loud');
});
