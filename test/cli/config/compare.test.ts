import { describe, expect, it } from 'vitest';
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
