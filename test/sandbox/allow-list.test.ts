import { describe, expect, it } from 'vitest';
import { AllowList, normalizeHost, parseTarget } from '../../src/sandbox/network/allow-list.ts';
import { defaultRegistryHosts, publicRegistryHosts } from '../../src/sandbox/network/registries.ts';

describe('an allow-list', () => {
  it.each([
    ['example.org', 'example.org:443', 'public'],
    ['example.org', 'example.org:80', 'public'],
    ['example.org', 'example.org:8080', null],
    ['example.org', 'www.example.org:443', null],
    ['example.org', 'badexample.org:443', null],
    ['example.org', 'example.org.evil.net:443', null],
    ['example.org', 'EXAMPLE.org.:443', 'public'],
    ['EXAMPLE.ORG', 'example.org:443', 'public'],
    ['*.example.org', 'a.b.example.org:443', 'public'],
    ['*.example.org', 'example.org:443', null],
    ['*.example.org', 'badexample.org:443', null],
    ['*.example.org:8443', 'a.example.org:8443', 'lan'],
    ['*.example.org:8443', 'a.example.org:443', null],
    ['example.org:8443', 'example.org:8443', 'named'],
    ['example.org:8443', 'example.org:443', null],
    ['192.168.1.20', '192.168.1.20:443', 'named'],
    ['192.168.1.20', '192.168.1.20:22', null],
    ['127.0.0.1:3000', '127.0.0.1:3000', 'named'],
    ['127.0.0.1:3000', '127.0.0.1:3001', null],
    ['127.0.0.1:3000', '2130706433:3000', 'named'],
    ['127.0.0.1:3000', '0x7f.1:3000', 'named'],
    ['127.0.0.1:3000', 'localhost:3000', null],
    ['[::1]:3000', '[0:0:0:0:0:0:0:1]:3000', 'named'],
    ['bücher.example', 'xn--bcher-kva.example:443', 'public'],
  ])('with the entry %s: the permit for %s is %s', (entry, authority, permit) => {
    const target = parseTarget(authority);
    expect(target && new AllowList([entry]).permissionFor(target)).toBe(permit);
  });

  it('uses the widest permit if several entries match', () => {
    expect(new AllowList(['a.org', 'a.org:443']).permissionFor({ host: 'a.org', port: 443 })).toBe('named');
  });

  it('lists what programs reach without a resolver', () => {
    const list = new AllowList(['localhost:1', '127.0.0.9:2', '[::1]:3', '10.0.0.1:4', 'localhost', 'example.org:5']);
    expect(list.literalTargets()).toEqual([
      { host: 'localhost', port: 1 },
      { host: '127.0.0.9', port: 2 },
      { host: '::1', port: 3 },
      { host: '10.0.0.1', port: 4 },
    ]);
  });

  it('has each registry that docs/reference/sandbox.md names', () => {
    const names = 'nodejs npmjs yarnpkg pypi crates golang rubygems maven gradle nuget packagist hex'.split(' ');
    expect(names.filter((name) => !publicRegistryHosts.some((host) => host.includes(`${name}.`)))).toEqual([]);
  });

  it('has the hosts from which the build of a default Next.js application downloads its fonts', () => {
    expect(defaultRegistryHosts).toEqual(expect.arrayContaining(['fonts.googleapis.com', 'fonts.gstatic.com']));
  });

  it.each(['rubygems.org', 'plugins.gradle.org', 'proxy.golang.org', 'sum.golang.org'])(
    'lacks %s by default',
    (host) => {
      expect(new AllowList(defaultRegistryHosts).permissionFor({ host, port: 443 })).toBeNull();
    },
  );

  it.each<[allowHosts: string[], ownRegistries: string[], isFiltered: boolean]>([
    [[], [], true],
    [[], ['registry.npmjs.org:443'], true],
    [['registry.npmjs.org'], [], false],
    [['*.npmjs.org'], [], false],
    [['*'], [], false],
  ])('with %j and the own registries %j, filters npm: %s', (allowHosts, own, isFiltered) => {
    const list = new AllowList([...defaultRegistryHosts, ...allowHosts], own);
    for (const port of [80, 443])
      expect(list.allowsOnlyDownloads({ host: 'registry.npmjs.org', port })).toBe(isFiltered);
    expect(list.allowsOnlyDownloads({ host: 'pypi.org', port: 443 })).toBe(false);
  });
});

it.each(['', 'example.org', ':443', 'example.org:', 'example.org:65536', 'a/b:80', 'user@host:80', 'a b:80', 'a#b:80'])(
  '%j is not a valid authority',
  (text) => {
    expect(parseTarget(text)).toBeNull();
  },
);

it('different spellings of a host are normalized', () => {
  expect(['0177.0.0.1', '127.1', '[::ffff:127.0.0.1]', 'a.b.'].map(normalizeHost)).toEqual([
    ...['127.0.0.1', '127.0.0.1', '::ffff:7f00:1', 'a.b'],
  ]);
});
