// @module-tag slow
// @module-tag promise ("Verified" means that your own tests have passed)

/** Each harmful change aims at a way in which the checks save work. */
import { join } from 'node:path';
import fc from 'fast-check';
import { test } from 'vitest';
import { whyNoSandbox } from '../../../sandbox/support.ts';
import { isLongRun } from '../../../support/vitest/long-run.ts';
import { job, type Texts, workflow } from '../../support.ts';
import { npmFiles, packPackage, testOf } from '../setup/packages.ts';
import { timeout, useOracle } from './oracle.ts';

const reason = await whyNoSandbox();
const { pc, compare } = useOracle();

interface Shortcut {
  readonly files: Texts;
  readonly byHand: string;
  readonly harmless: Texts;
  readonly harmful: Readonly<Record<string, Texts>>;
}

const json = JSON.stringify;
const failing = testOf('1', 2);

const withCoverage = (more: object = {}) => ({
  'package.json': json({
    scripts: { test: 'node --test', 'test:ci': 'node --test --experimental-test-coverage a.test.js', ...more },
  }),
});

const member = (name: string, script: string, source: string, dependencies = {}): Texts => ({
  [`packages/${name}/package.json`]: json({
    name,
    main: 'dist/index.js',
    scripts: { [script]: 'node index.js && mkdir -p dist && cp index.js dist', test: 'node --test' },
    dependencies,
  }),
  [`packages/${name}/index.js`]: source,
  [`packages/${name}/a.test.js`]: testOf("require('./dist').value", 1),
});

const workspace = (script: string): Shortcut => ({
  files: {
    'package.json': json({ workspaces: ['packages/*'] }),
    ...member('basket', script, 'exports.value = exports.price = 1;'),
    ...member('cart', script, "exports.value = require('basket').price;", { basket: '*' }),
    ...member('mail', script, 'exports.value = 1; exports.send = () => 1;'),
    ...member('news', script, "exports.value = require('mail').send();"),
  },
  byHand: `npm install --ignore-scripts && npm run ${script} --workspaces && npm test --workspaces`,
  harmless: { 'packages/cart/index.js': "exports.value = require('basket').value;" },
  harmful: {
    'a broken dependent': { 'packages/basket/index.js': 'exports.value = 1;' },
    'a broken build of an undeclared dependent': { 'packages/mail/index.js': 'exports.value = 1;' },
  },
});

const withScripts = (scripts: object) => ({
  'package.json': json({ scripts: { test: 'node --test', ...scripts }, dependencies: { rate: 'file:rate.tgz' } }),
});
const generating = { postinstall: 'npm run generate', generate: 'echo 1 > node_modules/rate/own.json' };
const patching = { postinstall: 'echo 1 > node_modules/rate/value.json' };

const shortcuts: Readonly<Record<string, Shortcut>> = {
  "CI's command in place of the project's": {
    files: {
      ...withCoverage(),
      ...workflow({ ci: job(['npm run test:ci']) }),
      'value.json': '1',
      'a.test.js': testOf("require('./value.json')", 1),
    },
    byHand: 'npm test && npm run test:ci',
    harmless: { 'value.json': '1.0' },
    harmful: {
      'a broken source': { 'value.json': '2' },
      "a failing test outside CI's paths": { 'b.test.js': failing, 'a.test.js': testOf('1', 1).repeat(2) },
      'a failing test with a name that only the runner knows': { 'b-test.js': failing },
      'a failing hook of the own script': withCoverage({ posttest: 'false' }),
    },
  },
  "a part of a workspace's build": workspace('build'),
  "a part of a workspace's install scripts": workspace('prepare'),
  'the packages after an edit of scripts': {
    files: { ...withScripts(generating), 'a.test.js': testOf("require('rate/own.json')", 1) },
    byHand: 'npm install && npm test',
    harmless: withScripts({ ...generating, start: 'node .' }),
    harmful: {
      'a removed install script': withScripts({}),
      'an edit of a script that the install calls': withScripts({ ...generating, generate: 'true' }),
      'a failing script that only npm starts': withScripts({ ...generating, dependencies: 'false' }),
    },
  },
  'patched packages after an edit of scripts': {
    files: {
      ...withScripts(patching),
      'rate.patch': '+++ b/node_modules/rate/value.json',
      'a.test.js': testOf("require('rate/value.json')", 1),
    },
    byHand: 'npm install && npm test',
    harmless: withScripts({ ...patching, start: 'node .' }),
    harmful: { 'a patch that nothing applies': withScripts({}) },
  },
};

test.for(Object.entries(shortcuts))(
  'with %s, the result equals that of a fresh clone',
  { timeout },
  async ([, shortcut], { skip }) => {
    skip(reason !== null, `it needs a sandbox: ${reason}`);
    const { files, byHand, harmless, harmful } = shortcut;
    const before = { ...npmFiles, ...files };
    packPackage(join(pc.folder, 'checkout'), { name: 'rate' }, { 'value.json': '0' });
    pc.personPushes(before);
    const all = Object.entries({ ...harmful, 'a harmless change': harmless });
    for (const [change, edits] of isLongRun ? all : fc.sample(fc.constantFrom(...Object.entries(harmful)), 1))
      await compare({ change, isComplete: edits === harmless, isBare: true }, before, { ...before, ...edits }, byHand);
  },
);
