import { expect, test } from 'vitest';
import { settingFor } from '../../../src/agents/settings/lookup.ts';
import { formatRepository } from '../../../src/protocol/task/repository.ts';
import { encodeCbor } from '../../../src/protocol/values/cbor.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { Limits } from '../../../src/protocol/values/limits.ts';
import { type ForgeIdentity, namesOf, withFormerNames } from '../../../src/protocol/watching/repository-names.ts';
import { formerNamesOf, type Watch, watchSchema } from '../../../src/protocol/watching/watch.ts';

function nameOf(slug: string) {
  const [owner = '', name = ''] = slug.split('/');
  return { owner, name };
}

/** The watch of the repository `id`, which has had these names, oldest first. */
function watchOf(id: number, [first = '', ...later]: readonly string[]): Watch {
  let watch: Watch = { ...nameOf(first), id, label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };
  for (const slug of later) watch = withFormerNames({ ...watch, ...nameOf(slug) }, watch);
  return watch;
}

const lookUp = (slug: string, watches: readonly Watch[], identity?: ForgeIdentity) =>
  namesOf(
    { type: 'github', ...nameOf(slug) },
    watches.map((watch) => ({ watch })),
    identity,
  );
const listNames = (...args: Parameters<typeof lookUp>) => lookUp(...args).map(formatRepository);

const shop = watchOf(1, ['acme/app', 'team/app', 'team/shop']);

test('`formerly` is the last name, and `earlier` never has the current one', () => {
  expect(shop).toMatchObject({ formerly: 'team/app', earlier: ['acme/app'] });
  const back = watchOf(1, ['acme/app', 'team/app', 'acme/app']);
  expect([back.formerly, back.earlier]).toEqual(['team/app', undefined]);
});

test('the oldest names are dropped, so that the watch stays valid', () => {
  const names = Array.from({ length: 40 }, (_, index) => `organization/name-${index}`);
  const watch = watchSchema.parse(watchOf(1, names));
  expect(encodeCbor({ earlier: watch.earlier }).length).toBeLessThanOrEqual(Limits.unknownFields);
  expect(formerNamesOf(watch)).toEqual(names.toReversed().slice(1, 13));
});

test('a setting under the newest name wins, also if it is `false`', () => {
  const names = lookUp('team/shop', [shop]);
  expect(settingFor(names, { 'Acme/App': 'oldest' })).toBe('oldest');
  expect(settingFor(names, { 'acme/app': 'oldest', 'team/app': 'older' })).toBe('older');
  expect(settingFor(names, { 'acme/app': 'oldest', 'team/shop': false })).toBe(false);
});

test('a new repository that takes an old name shares no settings with the renamed one', () => {
  const watches = [shop, watchOf(2, ['acme/app'])];
  expect(listNames('team/shop', watches)).toEqual(['team/shop', 'team/app']);
  expect(listNames('acme/app', watches)).toEqual(['acme/app']);
  expect(listNames('team/shop', [shop, watchOf(2, ['acme/app', 'acme/site'])])).toEqual(['team/shop', 'team/app']);
  // It is not watched, or the watch has not noticed the rename yet.
  expect(listNames('acme/app', [shop], { ...nameOf('acme/app'), id: 2 })).toEqual(['acme/app']);
  expect(listNames('team/shop', [shop], { ...nameOf('team/shop'), id: 2 })).toEqual(['team/shop']);
});

test('a task with an old name gets the newer names if the forge confirms them', () => {
  const identity = { ...nameOf('team/shop'), id: 1 };
  expect(listNames('acme/app', [shop])).toEqual(['acme/app']);
  expect(listNames('acme/app', [shop], identity)).toEqual(['team/shop', 'team/app', 'acme/app']);
  expect(listNames('acme/app', [], identity)).toEqual(['team/shop', 'acme/app']);
});

test('the former names count before the watch has noticed the rename', () => {
  const names = listNames('team/store', [shop], { ...nameOf('team/store'), id: 1 });
  expect(names).toEqual(['team/store', 'team/shop', 'team/app', 'acme/app']);
});

test('a watch on another forge gives no names', () => {
  expect(listNames('team/shop', [{ ...shop, server: '01234567' }])).toEqual(['team/shop']);
});
