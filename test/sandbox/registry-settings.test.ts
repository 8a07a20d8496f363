import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { readRegistrySettings } from '../../src/sandbox/files/registry-settings.ts';
import { AllowList } from '../../src/sandbox/network/allow-list.ts';
import { useFolder } from '../agents/support.ts';

const folder = useFolder();
const url = 'https://repo.firm.test/a/';
const withLogin = 'https://ann:SECRET@repo.firm.test/a/';

it.each([
  ['.npmrc', `@firm:registry=${url}\r\n//repo.firm.test/:_authToken=SECRET\r\n_auth=SECRET`],
  ['.yarnrc', `"@firm:registry" "${withLogin}"\n_authToken SECRET`],
  ['.yarnrc.yml', `npmAuthToken: SECRET\nnpmScopes:\n  firm:\n    npmRegistryServer: ${url}\n    npmAuthToken: SECRET`],
  ['.bunfig.toml', `[install.scopes]\nfirm = { url = "${url}", token = "SECRET" }`],
  ['.config/pip/pip.conf', `[global]\nindex-url = ${withLogin}\nproxy = SECRET`],
  ['.config/uv/uv.toml', `[[index]]\nurl = "${url}?token=SECRET"\n[pip]\nx = "SECRET"`],
  ['.cargo/config.toml', `[registries.firm]\nindex = "sparse+${url}"\ntoken = "SECRET"`],
  ['.config/go/env', `GOPROXY=${withLogin},direct\nGOAUTH=SECRET`],
  [
    '.m2/settings.xml',
    `<settings><servers><server><password>SECRET</password></server></servers><profiles><profile><id>a</id>
     <properties><key>SECRET</key></properties><repositories><repository><id>b</id><url>${url}</url></repository></repositories>
     </profile></profiles></settings>`,
  ],
  [
    '.nuget/NuGet/NuGet.Config',
    `<configuration><packageSources><add key="a" value="${url}"/></packageSources>
     <packageSourceCredentials><a><add key="ClearTextPassword" value="SECRET"/></a></packageSourceCredentials></configuration>`,
  ],
  ['.bundle/config', `---\nBUNDLE_MIRROR__ALL: "${url}"\nBUNDLE_REPO__FIRM__TEST: "ann:SECRET"`],
  [
    '.config/composer/config.json',
    JSON.stringify({
      repositories: [{ type: 'composer', url: `${url}SECRET0123456789abcdef/` }],
      config: { bearer: 'SECRET' },
    }),
  ],
])('%s gives the sandbox the address of a registry, and no token', async (path, text) => {
  mkdirSync(dirname(join(folder.path, path)), { recursive: true });
  writeFileSync(join(folder.path, path), text);
  const settings = await readRegistrySettings(folder.path, {});
  expect(settings.files[path]).toContain(url);
  expect(settings.hosts).toEqual(['repo.firm.test:443']);
  expect(JSON.stringify(settings)).not.toContain('SECRET');
});

it('the sandbox gets what the user allows npm 12, and no other setting', async () => {
  const permissions = [
    'allow-scripts=esbuild,sharp',
    'allow-scripts[]=bcrypt',
    'allow-git = all',
    'dangerously-allow-all-scripts',
  ];
  writeFileSync(join(folder.path, '.npmrc'), [...permissions, 'allow-same-version=true', '_auth=SECRET'].join('\n'));
  const { files, variables } = await readRegistrySettings(folder.path, {
    npm_config_allow_remote: 'all',
    npm_config__auth: 'SECRET',
  });
  expect([files['.npmrc'], variables]).toEqual([`${permissions.join('\n')}\n`, { npm_config_allow_remote: 'all' }]);
});

it('variables also give the address of a registry, and no token', async () => {
  const { variables } = await readRegistrySettings(folder.path, {
    npm_config_registry: withLogin,
    NPM_TOKEN: 'SECRET',
  });
  expect(variables).toEqual({ npm_config_registry: url });
});

it('pip does not fall back to PyPI for the packages of an index that needs a login', async () => {
  mkdirSync(join(folder.path, '.pip'));
  writeFileSync(join(folder.path, '.pip/pip.conf'), `[global]\nextra-index-url =\n    ${withLogin}\n`);
  const { files, variables } = await readRegistrySettings(folder.path, { PIP_EXTRA_INDEX_URL: withLogin });
  expect(files['.pip/pip.conf']).toBe(`[global]\nindex-url = ${url}\n`);
  expect(variables).toEqual({ PIP_INDEX_URL: url });
});

it.each([
  'https://www.myget.org/F/acme/auth/SECRET1e-7b4d-4e8a-9c21-5d6f7a8b9c0d/npm/',
  'https://npm.fury.io/SECRET-eFgH2iJkLmN3oP/acme/',
  'https://dl.cloudsmith.io/SECRETGhIjKlMnOp/acme/r/npm/',
])('the token in %s stays outside', async (registry) => {
  const { variables } = await readRegistrySettings(folder.path, { npm_config_registry: registry });
  expect(variables.npm_config_registry).toContain('/no-token/');
});

it('an index whose login is in .netrc is private too', async () => {
  writeFileSync(join(folder.path, '.netrc'), 'machine repo.firm.test login ann password SECRET');
  expect((await readRegistrySettings(folder.path, { PIP_EXTRA_INDEX_URL: url })).variables).toEqual({
    PIP_INDEX_URL: url,
  });
});

it('corepack keeps the settings that a mirror without signatures needs', async () => {
  const env = { COREPACK_DEFAULT_TO_LATEST: '0', COREPACK_INTEGRITY_KEYS: '0' };
  const { variables } = await readRegistrySettings(folder.path, { ...env, COREPACK_NPM_TOKEN: 'secret' });
  expect(variables).toEqual(env);
});

it('the mirror with which Maven blocks plain HTTP opens no port of this PC', async () => {
  mkdirSync(join(folder.path, '.m2'));
  writeFileSync(
    join(folder.path, '.m2/settings.xml'),
    '<mirrors><mirror><url>http://0.0.0.0/</url></mirror></mirrors>',
  );
  expect((await readRegistrySettings(folder.path, {})).hosts).toEqual([]);
});

it('a registry of the person is reached through their proxy, unless they have allowed it by its port', () => {
  const [target, entry] = [{ host: 'repo.firm.test', port: 443 }, 'repo.firm.test:443'];
  expect(new AllowList(['repo.firm.test'], [entry]).permissionFor(target)).toBe('registry');
  expect(new AllowList([entry], [entry]).permissionFor(target)).toBe('named');
});

function write(path: string, text: string): void {
  mkdirSync(dirname(join(folder.path, path)), { recursive: true });
  writeFileSync(join(folder.path, path), text, { mode: 0o755 });
}

const pip = `[global]\nindex-url = ${withLogin}\n`;
it.each([
  ['PIP_CONFIG_FILE', 'x/pip.ini', 'x/pip.ini', '.config/pip/pip.conf', pip],
  ['XDG_CONFIG_HOME', 'x', 'x/pip/pip.conf', '.config/pip/pip.conf', pip],
  ['UNUSED', 'x', 'Library/Application Support/pip/pip.conf', '.config/pip/pip.conf', pip],
  ['CARGO_HOME', 'x', 'x/config.toml', '.cargo/config.toml', `[registries.a]\nindex = "${url}"\ntoken = "SECRET"`],
  ['UV_CONFIG_FILE', 'x/a.toml', 'x/a.toml', '.config/uv/uv.toml', `index-url = "${withLogin}"`],
  ['GOENV', 'x/env', 'x/env', '.config/go/env', `GOPROXY=${withLogin}`],
  ['NPM_CONFIG_USERCONFIG', 'x/rc', 'x/rc', '.npmrc', `registry=${url}\n_auth=SECRET`],
])('with %s=%s, the registry in %s reaches the sandbox as %s', async (name, value, source, path, text) => {
  write(source, text);
  const settings = await readRegistrySettings(folder.path, { [name]: join(folder.path, value) });
  expect(settings.files[path]).toContain(url);
  expect(JSON.stringify(settings)).not.toContain('SECRET');
});

const npmrc = `@firm:registry=${url}\n_auth=SECRET`;
const mirror = (address: string) => `<mirror><url>${address}</url></mirror>`;
const maven = (address: string) =>
  `<settings><password>SECRET</password><mirrors>${mirror(address)}</mirrors></settings>`;
it.each([
  ['node/bin/npm', 'node/etc/npmrc', '.npmrc', npmrc],
  ['.asdf/shims/npm', '.asdf/installs/nodejs/22/etc/npmrc', '.npmrc', npmrc],
  ['.volta/bin/npm', '.volta/tools/image/node/22/etc/npmrc', '.npmrc', npmrc],
  ['.pyenv/shims/python3', '.pyenv/versions/3.12/pip.conf', '.pip/pip.conf', pip],
  ['maven/current/bin/mvn', 'maven/current/conf/settings.xml', '.m2/settings.xml', maven(url)],
])('with %s on the PATH, the registry in %s reaches the sandbox as %s', async (program, source, path, text) => {
  write(program, '');
  write(source, text);
  write(path, '');
  const settings = await readRegistrySettings(folder.path, { PATH: dirname(join(folder.path, program)) });
  expect(settings.files[path]).toContain(url);
  expect(settings.hosts).toEqual(['repo.firm.test:443']);
  expect(JSON.stringify(settings)).not.toContain('SECRET');
});

it("the person's own mirror comes before that of Maven's installation", async () => {
  write('maven/bin/mvn', '');
  write('maven/conf/settings.xml', maven(url));
  write('.m2/settings.xml', maven('https://own.test/'));
  const { files } = await readRegistrySettings(folder.path, { PATH: join(folder.path, 'maven/bin') });
  expect(files['.m2/settings.xml']).toContain(`<mirrors>${mirror('https://own.test/')}${mirror(url)}</mirrors>`);
});
