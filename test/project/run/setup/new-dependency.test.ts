// @module-tag slow

import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { defaultSetup } from '../../../../src/project/settings.ts';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { useSetup } from './support.ts';

const reason = await whyNoSandbox();
const { pc, work, has } = useSetup();

test.for([true, false])('the checks of a commit share one install (sandbox: %s)', async (hasSandbox, { skip }) => {
  skip(hasSandbox && reason !== null, 'no sandbox works here');
  const options = hasSandbox ? { sandboxes: await sandboxesFor(pc.home) } : {};
  has(
    'npm',
    `if [ $1 = ci ]; then mkdir -p node_modules; cp package-lock.json node_modules/a; echo "installs $(cat node_modules/a)"
    else echo "checks $(cat node_modules/a)"; echo spoiled > node_modules/a; fi`,
  );
  const manifest = { scripts: { test: 'a', lint: 'b', typecheck: 'c' }, dependencies: { a: '*' } };
  const [before, after] = ['{"version": "1"}', '{"version": "2"}'];
  pc.personPushes({ 'package.json': JSON.stringify(manifest), 'package-lock.json': before });

  const { said, log } = await work(`echo '${after}' > package-lock.json`, options);
  const ofChange = (word: string) => said(word).filter((text) => text !== before);
  expect([ofChange('installs'), ofChange('checks')], log).toEqual([[after], [after, after, after]]);

  const next = await work('cat node_modules/a > seen.txt; echo 1 > a.js', options);
  expect([next.seen, ...new Set(next.said('checks'))], next.log).toEqual([before, before]);
});

test.for([
  { edit: 'a test', hasSandbox: true, installCount: 1 },
  { edit: 'a test', hasSandbox: false, installCount: 1 },
  { edit: 'a manifest among the tests', hasSandbox: false, installCount: 2 },
])(
  'with the old tests, a change of $edit installs $installCount times (sandbox: $hasSandbox)',
  async (row, { skip }) => {
    skip(row.hasSandbox && reason !== null, 'no sandbox works here');
    has(
      'npm',
      `if [ $1 = ci ]; then mkdir -p node_modules; cp package-lock.json node_modules/a; echo "installs $(cat node_modules/a)"
    else echo "checks $(cat node_modules/a)" $(cat test/*.js); echo spoiled > node_modules/a; echo ok 1; fi`,
    );
    const manifest = JSON.stringify({ scripts: { test: 'a' }, dependencies: { a: '*' } });
    pc.personPushes({
      'package.json': manifest,
      'package-lock.json': '1',
      'test/a.js': 'old',
      'test/package.json': '{}',
    });
    const more = row.edit === 'a test' ? ':' : `echo '{"type":"module"}' > test/package.json`;
    const agent = `sed -i 's/[*]/2/' package.json; echo 2 > package-lock.json; echo new > test/a.js; echo added > test/b.js; ${more}`;
    const { said, log } = await work(agent, row.hasSandbox ? { sandboxes: await sandboxesFor(pc.home) } : {});
    const ofChange = (word: string) => said(word).filter((text) => text.startsWith('2'));
    expect(ofChange('checks').toSorted(), log).toEqual(['2 new added', '2 old']);
    expect(ofChange('installs'), log).toHaveLength(row.installCount);
  },
);

test("a change's only job keeps no copy of its install, and gets none of the old packages", async () => {
  has(
    'npm',
    'if [ $1 = ci ]; then mkdir -p node_modules/v$(cat package-lock.json); else echo checks $(ls node_modules); echo ok 1; fi',
  );
  const manifest = JSON.stringify({ scripts: { test: 'a' }, dependencies: { a: '*' } });
  pc.personPushes({ 'package.json': manifest, 'package-lock.json': '1' });
  const { said, log } = await work("sed -i 's/[*]/2/' package.json; echo 2 > package-lock.json");
  expect(new Set(said('checks')), log).toEqual(new Set(['v1', 'v2']));
  const copiesOf = (name: string) => globSync(`downloads/*/clone/node_modules/${name}`, { cwd: pc.home });
  expect(copiesOf('v1')).not.toEqual([]);
  expect(copiesOf('v2')).toEqual([]);
});

test("the old tests get nothing that a `setup` command has made from the change's tests", async () => {
  has('npm', 'echo "checks" $(cat test/*.js) / $(ls made); echo ok 1');
  pc.personPushes({ 'package.json': '{"scripts":{"test":"a"}}', '.gitignore': 'made', 'test/a.js': 'old' });
  const setup = { ...defaultSetup, commands: { [pc.origin]: 'mkdir -p made; cp test/* made' } };
  const { said, log } = await work('echo new > test/a.js; echo added > test/b.js', { setup });
  expect(new Set(said('checks').filter((text) => text.startsWith('old'))), log).toEqual(new Set(['old / a.js']));
});
