// @module-tag slow
// @module-tag promise ("Verified" means that your own tests have passed)

/** Each harmful change aims at a way in which the checks save work. */
import { join } from 'node:path';
import * as fc from 'fast-check';
import { test } from 'vitest';
import { whyNoSandbox } from '../../../sandbox/support.ts';
import { isLongRun, needsToolchain } from '../../../support/vitest/long-run.ts';
import { job, type Texts, workflow } from '../../support.ts';
import { npmFiles, packPackage, testOf } from '../setup/packages.ts';
import { usePublicHosts } from '../setup/public-hosts.ts';
import { writeWheels } from './managers.ts';
import { isInstalled, timeout, useOracle } from './oracle.ts';

const reason = await whyNoSandbox();
const { pc, compare } = useOracle();
usePublicHosts(({ url = '' }) => url.slice(-1));

interface Shortcut {
  readonly files: Texts;
  /** What the base branch gains after a first task. */
  readonly pushed?: Texts;
  readonly byHand: string;
  /** Set if a harmful change fails no test, so that it is only not verified. */
  readonly onlyLosesTests?: true;
  readonly wheels?: readonly string[];
  /** Absent if nothing is verified without `allowHosts`. */
  readonly harmless?: Texts;
  readonly harmful: Readonly<Record<string, Texts>>;
}

const json = JSON.stringify;
const failing = testOf('1', 2);

const withCoverage = (more: object = {}) => ({
  'package.json': json({
    scripts: { test: 'node --test', 'test:ci': 'node --test --experimental-test-coverage', ...more },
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
    ...member('news', script, "exports.value = require('ma' + 'il').send();"),
  },
  byHand: `npm install --ignore-scripts && npm run ${script} --workspaces && npm test --workspaces`,
  harmless: { 'packages/cart/index.js': "exports.value = require('basket').value;" },
  harmful: {
    'a broken dependent': { 'packages/basket/index.js': 'exports.value = 1;' },
    'a broken build of an undeclared dependent': { 'packages/mail/index.js': 'exports.value = 1;' },
  },
});

/** npm runs every member's `prepare` before any `postinstall`, whatever depends on what. */
const scriptsOfTwoKinds: Shortcut = {
  files: {
    'package.json': json({ workspaces: ['packages/*'] }),
    ...member('app', 'prepare', 'exports.value = 1;'),
    ...member('lib', 'postinstall', 'exports.value = 1;'),
  },
  byHand: 'npm install && npm test --workspaces',
  harmless: member('lib', 'postinstall', "exports.value = require('app/dist').value;", { app: '*' }),
  harmful: {
    'a script that needs a later one': member('app', 'prepare', "exports.value = require('lib/dist').value;", {
      lib: '*',
    }),
  },
};

const countPasses = "node --test --test-reporter tap | grep -c '^ok'";

const casesInDataFiles: Shortcut = {
  files: {
    'package.json': json({ scripts: { test: 'node --test' } }),
    'a.test.js':
      "for (const name of require('fs').readdirSync('cases')) if (require('./cases/' + name)) require('node:test')(name, () => {});",
    'cases/whole.json': 'true',
  },
  pushed: { 'cases/up.json': 'true' },
  onlyLosesTests: true,
  byHand: `npm test && after=$(${countPasses}) && git checkout -q origin/main && [ $after -ge $(${countPasses}) ]`,
  harmless: { 'cases/down.json': 'true' },
  harmful: { 'the loss of a case that is newer than the count': { 'cases/up.json': 'false' } },
};

const withScripts = (scripts: object) => ({
  'package.json': json({ scripts: { test: 'node --test', ...scripts }, dependencies: { rate: 'file:rate.tgz' } }),
});
const generating = { postinstall: 'npm run generate', generate: 'echo 1 > node_modules/rate/own.json' };
const patching = { postinstall: 'echo 1 > node_modules/rate/value.json' };

const withPreparation = (script: string): Pick<Shortcut, 'files' | 'byHand'> => ({
  files: {
    ...workflow({ ci: job(['sh prepare.sh', 'npm test']) }),
    'package.json': json({ scripts: { test: 'node --test' } }),
    'prepare.sh': script,
    'schema.json': '1',
    'a.test.js': testOf("require('./client.json')", 1),
  },
  byHand: 'sh prepare.sh && npm test',
});

const downloadOnce = (release: number): string =>
  `file=~/.cache/shop/rate; [ -f $file ] || curl -sf --create-dirs -o $file http://data.example.test/${release}; cp $file client.json`;

const requirements = '--no-index\n--find-links wheels\nprice\n';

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
      'a failing test with a name that only the runner knows': { 'b-test.js': failing },
      'a failing hook of the own script': withCoverage({ posttest: 'false' }),
    },
  },
  "as many other tests in CI's command": {
    files: {
      ...withCoverage({ 'test:ci': 'node --test smoke.js' }),
      ...workflow({ ci: job(['npm run test:ci']) }),
      'value.json': '1',
      'smoke.js': testOf('1', 1),
      'a.test.js': testOf("require('./value.json')", 1),
    },
    byHand: 'npm test && npm run test:ci',
    harmless: { 'value.json': '1.0' },
    harmful: { 'a broken source': { 'value.json': '2' } },
  },
  'a download into an unknown cache': {
    ...withPreparation(downloadOnce(1)),
    harmful: { 'another release under the same name': { 'prepare.sh': downloadOnce(2) } },
  },
  'a warning about a telemetry host': {
    ...withPreparation(
      'curl -sf http://stats.example.test || echo cannot reach stats.example.test; grep -q 1 schema.json && cp schema.json client.json',
    ),
    harmless: { 'schema.json': '1.0' },
    harmful: { 'a broken schema': { 'schema.json': '2' } },
  },
  'more Python packages than CI installs': {
    files: {
      ...workflow({ ci: job(['uv venv', 'uv pip install -r requirements.txt', 'python3 -m unittest']) }),
      'requirements.txt': requirements,
      'shop.py': 'import price',
      'test_shop.py': 'import unittest, shop\nclass Shop(unittest.TestCase):\n    def test_loads(self): pass',
    },
    wheels: ['price-1', 'tax-1'],
    byHand: 'uv venv && uv pip install -r requirements.txt && .venv/bin/python -m unittest',
    harmless: { 'shop.py': 'import tax', 'requirements.txt': `${requirements}tax`, 'requirements-dev.txt': 'price' },
    harmful: { 'a package in the wrong list': { 'shop.py': 'import tax', 'requirements-dev.txt': 'tax' } },
  },
  "a workspace's build": workspace('build'),
  "a workspace's install scripts": workspace('prepare'),
  "the order of a workspace's install scripts": scriptsOfTwoKinds,
  'the count of an earlier base commit': casesInDataFiles,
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
    const { files, pushed, onlyLosesTests, byHand, wheels, harmless, harmful } = shortcut;
    skip(wheels !== undefined && !['python3', 'uv'].every(isInstalled), needsToolchain('python3', 'uv'));
    if (wheels) writeWheels(join(pc.folder, 'checkout/wheels'), wheels);
    const first = { ...npmFiles, ...files };
    const before = { ...first, ...pushed };
    packPackage(join(pc.folder, 'checkout'), { name: 'rate' }, { 'value.json': '0' });
    pc.personPushes(first);
    if (pushed) {
      await compare({ change: 'a first task', isComplete: true }, first, first, byHand);
      pc.personPushes(pushed);
    }
    const all = Object.entries({ ...harmful, ...(harmless && { 'a harmless change': harmless }) });
    for (const [change, edits] of isLongRun
      ? all
      : await fc.sample(fc.constantFrom(...Object.entries(harmful)), { numRuns: 1 }))
      await compare(
        { change, isComplete: edits === harmless, isBare: true, onlyLosesTests },
        before,
        { ...before, ...edits },
        byHand,
      );
  },
);
