import { describe, expect, it } from 'vitest';
import { normalizeSharedFile } from '../../../src/agents/specialists/portable-file.ts';
import { compareSettings } from '../../../src/cli/config/compare.ts';
import { toSharedSettings } from '../../../src/daemon/settings/own-settings.ts';
import type { Config } from '../../../src/peer/home/config.ts';
import { documentOf } from '../../daemon/settings/documents.ts';

describe('the settings of a renamed repository', () => {
  const named = (name: string) => ({ type: 'github', owner: 'acme', name }) as const;
  const desktop = documentOf('desktop', { verify: { 'acme/app': 'make all' } });
  const compare = (config: Config) =>
    compareSettings(config, toSharedSettings(config, [], []), [desktop], [[named('shop'), named('app')]]);

  it('borrow a command that another PC has under the former name', () => {
    expect(compare({})).toMatchObject({ applying: [{ subject: 'acme/shop', value: 'make all' }], different: [] });
  });

  it('borrow nothing if this PC has a command under the current name', () => {
    expect(compare({ verify: { 'acme/shop': 'make check' } })).toMatchObject({
      applying: [{ value: 'make check', from: null }],
      different: [{ subject: 'acme/shop', value: 'make all' }],
    });
  });
});

describe('the install command of another PC', () => {
  const command = 'NPM_TOKEN=$MY_NPM_TOKEN_2 npm ci';
  const share = (setup: string | false) => toSharedSettings({ setup: { 'acme/app': setup } }, [], []);
  const differs = (listed: Record<string, unknown>): boolean =>
    compareSettings({}, share(command), [documentOf('desktop', { listed })], []).different.length > 0;

  it('is compared by its digest', () => {
    expect([command, 'npm install', false as const].map((one) => differs(share(one).listed))).toEqual([
      false,
      true,
      true,
    ]);
  });

  it('is digested first if 0.10.0 has shared its masked text', () => {
    expect(differs({ setup: { 'acme/app': 'NPM_TOKEN=*** npm ci' } })).toBe(false);
    expect(differs({ setup: { 'acme/app': 'npm install' } })).toBe(true);
  });
});

it('a specialist that 0.10.0 has shared with all its front matter is the same as this PC’s', () => {
  const file = '---\nname: docs\ncolor: red\n---\nWrite well.\n';
  const specialist = { name: 'docs', file, model: null, modifiedAt: 1 };
  const own = toSharedSettings({}, [], [{ ...specialist, file: normalizeSharedFile(specialist) }]);
  expect(compareSettings({}, own, [documentOf('desktop', { specialists: [specialist] })], []).different).toEqual([]);
});
