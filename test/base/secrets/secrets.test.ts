import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { Secrets } from '../../../src/base/secrets/secrets.ts';

const key = `sk-proj-${'Zm9vYmFy0123456789QUJDREVG'}`;
const pem = generateKeyPairSync('rsa', { modulusLength: 2048 })
  .privateKey.export({ type: 'pkcs1', format: 'pem' })
  .toString();

function knowing(env: Readonly<Record<string, string>>): Secrets {
  const secrets = new Secrets();
  secrets.registerVariables(env);
  return secrets;
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');

describe('a known secret is hidden', () => {
  const secrets = knowing({ SOME_KEY: key, DB_PASSWORD: 'a"b&c\\d=e/f+g 7' });

  test.each([
    ['as it is', `Authorization: Bearer ${key}, again`, 'Authorization: Bearer ***, again'],
    ['twice in a row', `${key}${key}`, '******'],
    ['in JSON', JSON.stringify({ password: 'a"b&c\\d=e/f+g 7' }), '{"password":"***"}'],
    ['in a URL', `/?q=${encodeURIComponent('a"b&c\\d=e/f+g 7')}&b`, '/?q=***&b'],
    ['where the text was shortened', `it said ${key.slice(0, 12)}… then`, 'it said ***… then'],
    ['at the end of a piece of output', `KEY=${key.slice(0, 20)}`, 'KEY=***'],
    ['at the beginning of the next piece', `${key.slice(20)} is the key`, '*** is the key'],
  ])('%s', (_, text, expected) => {
    expect(secrets.redactRegistered(text)).toBe(expected);
  });

  test.each(['', 'a', 'ab', 'x-access-token:'])('in base64 after %j', (before) => {
    expect(secrets.redactRegistered(base64(`${before}${key} and more`))).toMatch(/^.{0,20}\*\*\*.{0,15}$/);
  });

  test('in every line of a private key, with any line ends', () => {
    const hidden = knowing({ DEPLOY: pem });
    for (const text of [pem, pem.replaceAll('\n', '\r\n'), JSON.stringify(pem)]) {
      for (const line of pem.split('\n').slice(1, -2))
        expect(hidden.redactRegistered(text)).not.toContain(line.slice(0, 16));
    }
    const [, line = ''] = pem.split('\n');
    expect(hidden.redactRegistered(`line 1: ${line}`)).toBe('line 1: ***');
  });

  test('in a variable with the JSON of a service account', () => {
    const account = JSON.stringify({ type: 'service_account', private_key: pem });
    const hidden = knowing({ GOOGLE: account });
    expect(hidden.redactRegistered(pem).split('\n').slice(1, -2)).toEqual(
      pem
        .split('\n')
        .slice(1, -2)
        .map(() => '***'),
    );
    expect(hidden.redactRegistered('{"type":"service_account"}')).toBe('{"type":"service_account"}');
  });

  test('in an address, where the rest stays', () => {
    const hidden = knowing({ HTTPS_PROXY: 'http://ann:pass%2Bw0rd@proxy.lan:8080' });
    expect(hidden.redactRegistered('ann uses pass+w0rd at proxy.lan:8080')).toBe('ann uses *** at proxy.lan:8080');
  });

  test('as bytes in a join code', () => {
    const bytes = Buffer.from('0123456789abcdef'.repeat(4), 'hex');
    const hidden = new Secrets();
    hidden.register('the mesh key', bytes);
    expect(hidden.redactRegistered(Buffer.concat([Buffer.from('abcd'), bytes]).toString('base64url'))).toMatch(
      /^.{5,6}\*\*\*$/,
    );
    expect(hidden.redactRegistered(bytes.toString('hex'))).toBe('***');
  });
});

test.each([
  ['CI', 'true'],
  ['NODE_ENV', 'production'],
  ['PORT', '8080'],
  ['SHORT_KEY', 'a1-b2-c'],
  ['TOKEN_LIFETIME', '86400000'],
  ['SESSION_ID', 'Lq8v2Xw9Rk4Tz7Pm'],
  ['SECRET_MODE', 'production'],
  ['DB_PASSWORD', 'postgres'],
  ['SSH_AUTH_SOCK', '/run/user/1000/keyring/ssh'],
  ['JAVA_HOME', '/usr/lib/jvm/java-17-openjdk-amd64'],
  ['DATABASE_URL', 'postgres://app:app@localhost:5432/app'],
  ['GITHUB_SHA', '0123456789abcdef0123456789abcdef01234567'],
  ['TOKENIZERS_PARALLELISM', 'not-in-parallel-2'],
])('%s=%s is not a secret', (name, value) => {
  expect(knowing({ [name]: value }).redactRegistered(`with ${value} here`)).toBe(`with ${value} here`);
});

test.each([
  ...'KEY TOKEN SECRET PASS PASSWORD CREDENTIALS AUTH COOKIE PAT DSN'
    .split(' ')
    .map((word) => [`MY${word}_A`, 'winter-76']),
  ['ANY_NAME', 'Lq8v2Xw9Rk4Tz7Pm'],
])('%s=%s is a secret', (name, value) => {
  expect(knowing({ [name]: value }).redactRegistered(`with ${value} here`)).toBe('with *** here');
});

test.each('URL URI HOST DOMAIN EMAIL SCOPE PATH NAME'.split(' '))(
  'of AUTH_%s, only the password is a secret',
  (word) => {
    const value = 'app:winter-76@db2.firm.test';
    expect(knowing({ [`AUTH_${word}`]: value }).redactRegistered(value)).toBe('app:***@db2.firm.test');
  },
);

test('a word at the end of a secret is not hidden elsewhere', () => {
  const secrets = knowing({ APP_SECRET: 'x92-k1-production' });
  expect(secrets.redactRegistered('production\nis in production')).toBe('production\nis in production');
});

test.each([
  `ghp_${'a1'.repeat(18)}`,
  `sk-ant-api03-${'b2'.repeat(20)}`,
  `pypi-AgEIcHlwaS5vcmc${'d4'.repeat(30)}`,
  `hf_${'eF'.repeat(17)}`,
  `sk-or-v1-${'f6'.repeat(32)}`,
  `im1-${'c3'.repeat(40)}`,
  pem.trim(),
  pem.trim().replaceAll('\n', ' '),
  pem.slice(0, 90),
])('an unknown token with a well-known format is hidden from people, and kept in data', (token) => {
  const secrets = new Secrets();
  expect(secrets.redact(`GITHUB_API_URL is ${token}: correct it`)).toBe('GITHUB_API_URL is ***: correct it');
  expect(secrets.redactRegistered(token)).toBe(token);
});

test.each([
  'sk_buff_head_init_class',
  'sk-learn',
  'sk-learn-pipeline-examples-2024',
  'acme/pypi-package-template',
  'npm_config_registry_mirror',
  'hf_transformers_examples',
  'https://example.org/a:b@c',
  'ssh://git@host/x',
])('%s is no token', (text) => {
  expect(new Secrets().redact(text)).toBe(text);
});

test('a renewed token is hidden, and the one before it too', () => {
  const secrets = new Secrets();
  for (const token of ['ghs_first0123456789', 'ghs_second123456789']) secrets.register('the token', token);
  expect(secrets.redactRegistered('ghs_first0123456789 ghs_second123456789')).toBe('*** ***');
});

test('plain data is searched for texts', () => {
  const secrets = knowing({ SOME_KEY: key });
  expect(secrets.redactDeep({ a: [key, 1, null], b: { c: `x ${key}` } })).toEqual({
    a: ['***', 1, null],
    b: { c: 'x ***' },
  });
});

test('names stay as they are, even if a secret has the same text', () => {
  const names = { owner: 'acme', repo: key, head: `peer/${key}`, base: key };
  expect(knowing({ SOME_KEY: key }).redactDeep({ ...names, title: key })).toEqual({ ...names, title: '***' });
});

test('a secret that newer ones have displaced is redacted again once it is registered again', () => {
  const secrets = new Secrets();
  secrets.register('TOKEN', key);
  for (let hour = 0; hour < 200; hour += 1) secrets.register('TOKEN', `rotating-token-${hour}`);
  secrets.register('TOKEN', key);
  expect(secrets.redactRegistered(key)).toBe('***');
});

test("an App's token is hidden up to the end of its signature, and the sentence keeps its full stop", () => {
  const token = ['ghs_123456_eyJhbGciOiJFUzI1NiJ9', 'eyJtYWRlIjoi-XAifQ', '-MadeUp_0123456789-MadeUp'].join('.');
  const text = `It failed with ${token}. Why?`;
  expect([new Secrets().redact(text), new Secrets().redactUserInput(text)]).toEqual(
    Array(2).fill('It failed with ***. Why?'),
  );
});

test('a known secret is hidden whole, although a format matches only its start', () => {
  const secrets = knowing({ SOME_TOKEN: `ghp_${'MadeUp0123456789'}:x7/Qz` });
  const text = `with ghp_${'MadeUp0123456789'}:x7/Qz here`;
  expect([secrets.redact(text), secrets.redactUserInput(text)]).toEqual(['with *** here', 'with *** here']);
});

test('an unknown token is hidden whole, although it starts like a known one', () => {
  const start = 'ghs_123456_eyJhbGciOiJFUzI1NiJ9';
  const secrets = knowing({ GITHUB_TOKEN: `${start}.known-payload.known-signature` });
  expect(secrets.redact(`with ${start}.other-payload.other-signature here`)).toBe('with *** here');
});
