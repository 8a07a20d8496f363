import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { registerFileSecrets } from '../../../src/base/secrets/private-text.ts';
import { secrets } from '../../../src/base/secrets/secrets.ts';
import { madeUpToken, syntaxes } from '../../support/secrets/lent-files.ts';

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
  ['a comment after quotes', "DB_PASSWORD='summer-of 1969' # staging\r\n", 'summer-of 1969', 'staging'],
  ['a comment after a value', '\ufeffexport PASS = winter-1970! # optional', 'winter-1970!', 'optional'],
  ['XML', '<id>releases</id><password>autumn-1971</password>', 'autumn-1971', 'releases'],
  ['.netrc', 'machine pip.firm.test login me password spring-1972', 'spring-1972', 'pip.firm.test'],
  ['JDBC', 'db.url=jdbc:postgresql://h/db?user=reporting&password=Summer2024x', 'Summer2024x', 'reporting'],
  ['.pgpass', 'host:5432:db:reporting:Summer\\:2024!\r\n', 'Summer:2024!', 'reporting'],
  ['an address without a scheme', 'AUTH_URL=app:winter-1976@db.firm.test', 'winter-1976', 'db.firm.test'],
  ['a webhook', 'SECRET_URL=hooks.firm.test/Lq8v2Xw9Rk4Tz7Pm', 'Lq8v2Xw9Rk4Tz7Pm', 'hooks.firm.test'],
  ['small letters', 'id: qhzvkwpxmrtjdbfyngcslu', 'qhzvkwpxmrtjdbfyngcslu', 'id'],
  ['a file with one token', '51e0d5b1f2a94c3c8d7e6f5a4b3c2d1e\n', '51e0d5b1f2a94c3c8d7e6f5a4b3c2d1e', 'token'],
])('the secrets in %s are known, and its everyday values are not', (name, text, secret, everyday) => {
  registerFileSecrets(name, text);
  expect(secrets.redactRegistered(`${everyday} is not ${secret}`)).toBe(`${everyday} is not ***`);
});

test.each(Object.entries(syntaxes))('any token in %s is known', async (name, write) => {
  await fc.assert(
    fc.property(madeUpToken, (token) => {
      registerFileSecrets(name, write(token));
      expect(secrets.redactRegistered(`it is ${token}.`)).toBe('it is ***.');
    }),
    { numRuns: 15 },
  );
});

test('names, versions, addresses and references in a private file stay readable', () => {
  const text = `# API key (optional)
EMPTY_TOKEN=
GOOGLE_CLIENT_SECRET_2=
MODEL=claude-3-5-sonnet-20241022
COLLATION=utf8mb4_unicode_ci
//npm.firm.test/:_authToken=\${NPM_TOKEN}
<disabledPackageSources xmlns="http://maven.apache.org/SETTINGS/1.0.0">
since: 2024-01-01T10:00:00Z on x86_64-unknown-linux-gnu in eu-west-1`;
  registerFileSecrets('settings', text);
  expect(secrets.redactRegistered(text)).toBe(text);
});

test.each([
  'npx -y @modelcontextprotocol/server-github',
  'toBeInTheDocument dangerouslySetInnerHTML HTMLTextAreaElement UIViewController',
  'IHttpClientFactory OpenAIEmbeddings internationalization 0123456789abcdef',
  'AUTH_URL=localhost:3000',
  'FIREBASE_AUTH_EMULATOR_HOST=localhost:9099',
  'COOKIE_DOMAIN=.example.com',
  'AUTH_EMAIL=admin@example.com',
  'AUTH0_SCOPE="openid profile email"',
  'TENANT=00000000-0000-0000-0000-000000000000',
  'API_KEY=00000000-0000-0000-0000-000000000000',
  `DB=jdbc:postgresql://h/db?password=\${DB_PASSWORD}`,
])('%s holds no secret', (text) => {
  registerFileSecrets('.env', text);
  expect(secrets.redactRegistered(text)).toBe(text);
});

test.each<[string, string, (line: string) => Buffer]>([
  ['UTF-16', 'süß-und-4711', (line) => Buffer.from(`\ufeff${line}`, 'utf16le')],
  ['big-endian UTF-16 without a mark', 'big-end-4711', (line) => Buffer.from(line, 'utf16le').swap16()],
  ['Windows-1252', 'grün-und-4711', (line) => Buffer.from(line, 'latin1')],
  [
    'UTF-8 that goes on in UTF-16',
    'mixed-up-4711',
    (line) => Buffer.concat([Buffer.from('A=1\n'), Buffer.from(line, 'utf16le')]),
  ],
])('finds a password in %s', (_, password, encode) => {
  const bytes = encode(`DB_PASSWORD=${password}\r\n`);
  registerFileSecrets('.env', bytes);
  expect(secrets.redact(`with ${password}.`)).toBe('with ***.');
  expect(secrets.findInFileChunk(bytes.toString('latin1'))).toMatchObject([{ name: 'DB_PASSWORD' }]);
});
