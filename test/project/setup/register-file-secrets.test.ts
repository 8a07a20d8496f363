import { expect, test } from 'vitest';
import { secrets } from '../../../src/base/secrets/secrets.ts';
import { registerFileSecrets } from '../../../src/project/setup/register-file-secrets.ts';

const pem = `-----BEGIN PRIVATE KEY-----\n${'MIIEvQIBADANBgkq9hkiG9w0BAQEFAASC'.repeat(2)}\nZm9vYmFyYmF6cXV4Zm9v\n-----END PRIVATE KEY-----`;

test.each([
  ['.env', 'NODE_ENV=development\nexport DB_PASSWORD="tr0ub4dor and 3"\n', 'tr0ub4dor and 3', 'development'],
  ['an address', 'DATABASE_URL=postgres://app:s3cret-of-app@localhost/dev', 's3cret-of-app', 'localhost'],
  [
    '.npmrc',
    'save-exact=true\n//registry.example/:_authToken=0a1b2c3d4e5f6a7b8c9d\n',
    '0a1b2c3d4e5f6a7b8c9d',
    'save-exact',
  ],
  [
    'YAML',
    'production:\n  region: eu-west\n  secret_key_base: 9f8e7d6c5b4a39281706\n',
    '9f8e7d6c5b4a39281706',
    'production',
  ],
  ['JSON', '{\n  "type": "service_account",\n  "api_key": "qwertz-98765"\n}', 'qwertz-98765', 'service_account'],
  ['a key in a file of settings', `NAME=x\nKEY="${pem}"\n`, 'Zm9vYmFyYmF6cXV4Zm9v', 'BEGIN'],
  ['a file with one token', '51e0d5b1f2a94c3c8d7e6f5a4b3c2d1e\n', '51e0d5b1f2a94c3c8d7e6f5a4b3c2d1e', 'token'],
])('the secrets in %s are known, and its everyday values are not', (name, text, secret, everyday) => {
  registerFileSecrets(name, text);
  expect(secrets.redactRegistered(`${everyday} is not ${secret}`)).toBe(`${everyday} is not ***`);
});
