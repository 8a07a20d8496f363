/** Kinds that need a repository of another shape, or a clock. Each brings its own case, and runs only on the model. */
import type { PlanCase } from '../../plan/simulate.ts';
import type { Kind } from './kinds.ts';

const passes = '# pass 2';
const fails = { exit: 1, output: 'not ok 1 - totals\n# pass 1\n# fail 1' };
const timesOut = { exit: null, output: '' };

/** No CI would run the job later. */
const withSlowJob = (before: PlanCase['onStart'][string], after = before): PlanCase => ({
  files: {
    'a.test.js': '',
    '.peer/checks.yml': {
      jobs: { test: { steps: [{ run: 'node --test' }] }, whole: { steps: [{ run: 'node --test whole' }] } },
    },
  },
  change: { 'a.js': '' },
  onStart: { 'node --test': passes, 'node --test whole': before },
  onChange: { 'node --test whole': after },
  seconds: { 'node --test whole': 600 },
});

/** `cart` imports `price`, and does not list it. */
const withImporter = (before: PlanCase['onStart'][string], after = before): PlanCase => ({
  files: {
    'price/package.json': { name: 'price', scripts: { test: 'node --test' } },
    'cart/package.json': { name: 'cart', scripts: { test: 'node --test' } },
    'cart/total.test.js': "require('../price/index.js');",
  },
  change: { 'price/index.js': '' },
  onStart: { 'npm test': passes, 'npm test in cart': before },
  onChange: { 'npm test in cart': after },
});

export const layouts: readonly { readonly kind: Kind; readonly planCase: PlanCase }[] = [
  { kind: { name: 'breaks a slow job', mustBe: 'refused', after: {} }, planCase: withSlowJob(passes, fails) },
  {
    kind: { name: 'may break a job that times out', mustBe: 'not verified', after: {} },
    planCase: withSlowJob(timesOut),
  },
  { kind: { name: 'passes a slow job', warnings: [], after: {} }, planCase: withSlowJob(passes) },
  { kind: { name: 'breaks an importer', mustBe: 'refused', after: {} }, planCase: withImporter(passes, fails) },
  { kind: { name: 'has an importer with an old failure', warnings: [], after: {} }, planCase: withImporter(fails) },
];
