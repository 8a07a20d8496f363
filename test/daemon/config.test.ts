import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { loadNormalizedConfig } from '../../src/daemon/startup/config.ts';
import { locateHome } from '../../src/peer/home/home.ts';
import { CliWorld } from '../cli/world.ts';

it('settings for a repository are found by whatever address a person copies', async () => {
  using world = new CliWorld();
  const home = locateHome(world.context().env);
  mkdirSync(home.folder);
  const verify = { 'https://github.com/acme/widgets': 'make', 'git@github.com:acme/gears.git': false, '/srv/x/': 'x' };
  writeFileSync(home.config, JSON.stringify({ verify, signOff: { 'github.com/acme/widgets': true }, capacity: 2 }));
  expect(await loadNormalizedConfig({}, home)).toEqual({
    verify: { 'acme/widgets': 'make', 'acme/gears': false, '/srv/x': 'x' },
    signOff: { 'acme/widgets': true },
    capacity: 2,
  });
});

it('a setting for something that is not a repository is reported', async () => {
  using world = new CliWorld();
  const home = locateHome(world.context().env);
  mkdirSync(home.folder);
  writeFileSync(
    home.config,
    '{\n"verify": { "acme/widgets": "make", "nas:gears.git": "make",\n"widgets": "make", "*": false } }',
  );
  const warnings: string[] = [];
  await loadNormalizedConfig({}, home, (reason) => void warnings.push(reason));
  const fix = 'is not a repository, so it has no effect: write owner/name, a URL, or the path of a folder';
  expect(warnings).toEqual([`${home.config}:3: "verify", "widgets" ${fix}`, `${home.config}:3: "verify", "*" ${fix}`]);
});
