import { createHash } from 'node:crypto';
import * as fc from 'fast-check';

const digest = (seed: number): Buffer => createHash('sha256').update(String(seed)).digest();
const hex = (seed: number): string => digest(seed).toString('hex');

/** A token in one of the usual shapes. */
export const madeUpToken = fc
  .tuple(
    fc.noBias(fc.nat()),
    fc.constantFrom<(seed: number) => string>(
      (seed) => hex(seed).slice(0, 32),
      (seed) => `NpmToken.${hex(seed).replace(/(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5')}`,
      (seed) => `t${digest(seed).toString('base64url').slice(0, 30)}`,
      (seed) =>
        digest(seed)
          .toString('base64')
          .replaceAll(/[^a-z]/gi, '')
          .slice(0, 22),
    ),
  )
  .map(([seed, shape]) => shape(seed));

/** Files that people lend. No name in them says that the value is a secret. */
export const syntaxes: Readonly<Record<string, (token: string) => string>> = {
  '.env.local': (token) => `export CLIENT_ID="${token}" # staging\r\nPORT=3000\r\n`,
  '.npmrc': (token) => `@firm:registry=https://npm.firm.test/${token}/\nsave-exact=true\n`,
  '.netrc': (token) => `machine pip.firm.test login ${token} account x\n`,
  '.pgpass': (token) => `db.firm.test:5432:app:me:${token}\n`,
  'settings.xml': (token) => `<settings><header><value>${token}</value></header></settings>\n`,
  'NuGet.Config': (token) => `<add key="Feed" value="${token}" />\n`,
  'auth.json': (token) => JSON.stringify({ 'repo.firm.test': [`first\n${token}`] }),
  'local.yml': (token) => `service:\n  - >-\n    Bearer ${token}\n`,
  'local.toml': (token) => `[service]\nlogin = { id = '${token}' }\n`,
  'pip.conf': (token) => `[global]\nindex-url = https://${token}@pip.firm.test/simple\n`,
  'gradle.properties': (token) => `firm.value : ${token}\n`,
  'local_settings.py': (token) => `CLIENT = Client(b'${token}', retries=3)\n`,
};
