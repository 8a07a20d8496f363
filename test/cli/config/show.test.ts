import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { checkOtherPcs } from '../../../src/cli/config/doctor-rows.ts';
import { meshIdOf, type PcRecord, RecordFolder } from '../../../src/daemon/settings/records.ts';
import { locateHome } from '../../../src/peer/home/home.ts';
import { createMeshCredentials, saveMesh } from '../../../src/peer/home/mesh.ts';
import type { SettingsDocument } from '../../../src/protocol/mesh/shared-settings.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { specialistFile, writeFiles } from '../../agents/specialists/files.ts';
import { documentOf } from '../../daemon/settings/documents.ts';
import { CliWorld } from '../world.ts';

const hourMs = 3_600_000;
let world: CliWorld;
let records: RecordFolder;

beforeEach(async () => {
  world = new CliWorld();
  mkdirSync(world.home);
  const [home, mesh] = [locateHome(world.context().env), createMeshCredentials('home')];
  await saveMesh(home, mesh);
  records = new RecordFolder(home, meshIdOf(mesh));
});
afterEach(() => world[Symbol.asyncDispose]());

const configure = (config: object): void => writeFileSync(join(world.home, 'config.json'), JSON.stringify(config));

function receive(fresh: SettingsDocument, ageMs = 2 * hourMs, more: Partial<PcRecord> = {}): Promise<void> {
  const document = { ...fresh, signedAt: wallMs(fresh.signedAt - ageMs) };
  const signed = { body: JSON.stringify(document), signature: '' };
  return records.save({ peer: document.peer, role: 'member', signed, document, ...more });
}

const desktop = () =>
  documentOf('desktop', {
    verify: { 'acme/app': 'make check', 'acme/web': false },
    lend: { 'acme/app': ['.env'] },
    planReservePercent: 20,
    specialists: [{ name: 'docs', file: 'Write for gardeners.', model: 'opus', modifiedAt: 1 }],
    listed: { setup: { 'acme/app': 'make generate' }, maxFixes: 2, fromLaterRelease: true },
  });

describe('`peer config`', () => {
  it('lists what applies here and from which PC, what differs, and the PCs whose settings do not count', async () => {
    configure({ capacity: 2, model: 'sonnet' });
    await receive(desktop());
    await receive(documentOf('attic', { verify: { 'acme/app': 'expired' } }), 31 * 24 * hourMs);
    await receive(documentOf('sold', { verify: { 'acme/app': 'removed' } }), hourMs, { role: 'outsider' });

    expect(await world.run(['config'])).toBe(0);

    expect(world.stdout.join('\n').replace(world.home, '~')).toMatchInlineSnapshot(`
      "SETTING             VALUE             FROM
      capacity            2                 this PC
      model               sonnet            this PC
      planReservePercent  20                desktop (as of 2 h ago)
      verify acme/app     also: make check  desktop (as of 2 h ago)
      specialist docs     model=opus        desktop (as of 2 h ago)

      Different on other PCs
      SETTING          VALUE                                FROM
      verify acme/web  false                                desktop (as of 2 h ago)
      setup acme/app   (a command that only that PC shows)  desktop (as of 2 h ago)
      lend acme/app    .env                                 desktop (as of 2 h ago)
      model            (not set)                            desktop (as of 2 h ago)

      The settings of attic no longer apply: they are from 31 d ago.
      Other settings have their defaults. To change ~/config.json, run \`peer config set KEY VALUE\`."
    `);
  });

  it('masks secrets, also in JSON', async () => {
    configure({ notify: 'https://ntfy.example/my-topic', setup: { 'acme/app': 'DB_PASSWORD=s3cr3t-Pa55 make' } });
    await world.run(['config', '--json']);
    const { settings } = JSON.parse(world.stdout.join(''));
    expect(settings.map(({ value }: { value: string }) => value)).toEqual([
      'DB_PASSWORD=*** make',
      'https://ntfy.example/***',
    ]);
  });

  it('prints one value with `get`: its own, a borrowed one, or the default', async () => {
    configure({ verify: { 'acme/web': 'npm test' } });
    await receive(desktop());
    const get = (...args: readonly string[]) => world.run(['config', 'get', ...args]);
    await get('verify', '--repo', 'acme/web');
    await get('verify', '--repo', 'acme/app');
    await get('capacity');
    expect([await get('model'), world.stdout]).toEqual([1, ['npm test', 'make check', '1']]);
  });

  it('says which value applies after an `unset`, and which PC keeps its own after a `set`', async () => {
    await receive(desktop());
    await world.run(['config', 'set', 'planReservePercent', '0']);
    await world.run(['config', 'unset', 'planReservePercent']);
    expect(world.stdout).toEqual([
      expect.stringContaining('It does not apply on desktop, where the setting has a value of its own.'),
      expect.stringContaining('The value of desktop applies here: 20'),
    ]);
    expect(world.stdout[1]).not.toContain('It does not apply');
  });

  it('lists the options of the last start only while they win', async () => {
    writeFileSync(join(world.home, 'last-options.json'), JSON.stringify([['--capacity', '2']]));
    await world.run(['config', 'get', 'capacity']);
    configure({ capacity: 3 });
    await world.run(['config', 'get', 'capacity']);
    expect(world.stdout).toEqual(['2', '3']);
  });

  it('names the one setting that is not set, although others are', async () => {
    configure({ model: 'sonnet' });
    await world.run(['config', 'capacity']);
    expect(world.stdout.join('\n')).toMatch(/^capacity is not set\.$/m);
  });
});

it('`peer agents` lists the specialists of other PCs, below an own one of the same name', async () => {
  const copyOf = (name: string) => ({ name, file: specialistFile(name), model: null, modifiedAt: 1 });
  await receive(documentOf('desktop', { specialists: [copyOf('docs'), copyOf('mobile')] }));
  writeFiles(join(world.home, 'agents'), { 'docs.md': specialistFile('docs') });
  await world.run(['agents']);
  await world.run(['agents', '--json']);
  const [text = '', json = ''] = world.stdout;
  expect(text).toMatch(/^docs .*docs\.md .*\n\(docs\) .* desktop +overridden by /m);
  expect(text).toMatch(/^mobile .* desktop /m);
  expect(JSON.parse(json).agents).toContainEqual(
    expect.objectContaining({ name: 'mobile', pc: 'desktop', path: null }),
  );
});

describe('the doctor', () => {
  it('names what this PC borrows, and warns of a `setup` or `lend` that it lacks', async () => {
    await receive(desktop());
    expect(await checkOtherPcs(world.context())).toEqual([
      {
        state: 'good',
        detail: expect.stringMatching(/desktop apply here: planReservePercent, verify acme\/app, spec/),
      },
      { state: 'warning', detail: expect.stringMatching(/differ on desktop: .*setup acme\/app, lend acme\/app;/) },
    ]);
  });

  it('gives the command that lends a file which only another PC lends', async () => {
    await receive(documentOf('desktop', { lend: { 'acme/app': ['.env'] } }));
    const [finding] = await checkOtherPcs(world.context());
    expect(finding?.detail).toContain("to lend files here too, run `peer config set lend '.env=PATH' --repo acme/app`");
  });

  it('misses no specialist that another PC shares', async () => {
    configure({ specialties: ['docs', 'mobile'] });
    const mobile = { name: 'mobile', file: 'Write for phones.', model: null, modifiedAt: 1 };
    await receive(documentOf('desktop', { specialists: [mobile] }));
    await world.run(['doctor']);
    expect(world.stdout.join('\n')).not.toMatch(/none for .*mobile/);
  });

  it('says nothing to an owner who has repeated the settings on every PC', async () => {
    const [verify, allowHosts] = [{ 'acme/app': 'make check' }, ['a.org', 'b.org']];
    configure({ verify, allowHosts, planReservePercent: 20, lend: { 'Acme/App': { '.env': '~/app/.env' } } });
    const listed = { allowHosts: allowHosts.toReversed() };
    await receive(documentOf('desktop', { verify, planReservePercent: 20, lend: { 'acme/app': ['.env'] }, listed }));
    expect(await checkOtherPcs(world.context())).toEqual([]);
  });
});
