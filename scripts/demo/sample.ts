/** The demo's repository and its issues. The scripted agent follows the sentences at the end of each issue. */

export interface SampleIssue {
  readonly number: number;
  readonly title: string;
  readonly body: string;
  readonly labels: readonly string[];
}

export const sampleFiles: Readonly<Record<string, string>> = {
  'package.json': `${JSON.stringify({ name: 'widgets', version: '1.0.0', type: 'module', scripts: { test: 'node --test' } }, null, 2)}\n`,
  'src/price.js': `/** The price after a discount in per cent. */
export const discounted = (price, percent) => price + (price * percent) / 100;
/** The price with tax. */
export const taxed = (price) => price * 1.16;
`,
  'src/format.js': `export const formatted = (amount) => amount.toFixed(2);
`,
  'test/price.test.js': `import assert from 'node:assert/strict';
import { test } from 'node:test';
import { discounted, taxed } from '../src/price.js';

test('without a discount the price is the same', () => {
  assert.equal(discounted(100, 0), 100);
});

test('a free widget has no tax', () => {
  assert.equal(taxed(0), 0);
});
`,
  'test/format.test.js': `import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatted } from '../src/format.js';

test('two decimals', () => {
  assert.equal(formatted(2), '2.00');
});
`,
  'web/index.html': `<!doctype html>
<title>Widgets</title>
<h1>Widgts</h1>
<img src="widget.png">
<a href="/help">Click here</a>
`,
  'deploy/release.sh': `#!/bin/sh
rsync -r web/ "$1"
`,
};

/** The demo solves the first three; the others are for the person who looks around. */
export const sampleIssues: readonly SampleIssue[] = [
  {
    number: 1,
    title: 'The discount raises the price',
    body: `A discount of 20 % on 100 gives 120, and should give 80.

In src/price.js, replace \`price + (price\` with \`price - (price\`.
In test/price.test.js, add the test "a discount lowers the price" with \`assert.equal(discounted(100, 20), 80)\`.`,
    labels: ['backend', 'bug'],
  },
  {
    number: 2,
    title: 'Typo in the heading of the start page',
    body: 'In web/index.html, replace `Widgts` with `Widgets`.',
    labels: ['frontend'],
  },
  {
    number: 3,
    title: 'Nothing tests that cents have two digits',
    body: `In test/format.test.js, add the test "cents have two digits" with \`assert.equal(formatted(1.5), '1.50')\`.`,
    labels: ['testing'],
  },
  {
    number: 4,
    title: 'The tax is 19 %, not 16 %',
    body: `In src/price.js, replace \`1.16\` with \`1.19\`.
In test/price.test.js, add the test "the tax is 19 %" with \`assert.equal(taxed(100), 119)\`.`,
    labels: ['backend', 'bug'],
  },
  {
    number: 5,
    title: 'The link to the help says "Click here"',
    body: 'In web/index.html, replace `Click here` with `How to order widgets`.',
    labels: ['frontend'],
  },
  {
    number: 6,
    title: 'A release leaves deleted pages on the server',
    body: 'In deploy/release.sh, replace `rsync -r` with `rsync -r --delete`.',
    labels: ['devops'],
  },
  {
    number: 7,
    title: 'The picture of the widget has no description',
    body: 'In web/index.html, replace `widget.png"` with `widget.png" alt="A widget"`.',
    labels: ['frontend'],
  },
  {
    number: 8,
    title: 'Amounts need a currency',
    body: `In src/format.js, replace \`(amount) => amount.toFixed(2)\` with \`(amount, currency = '') => currency + amount.toFixed(2)\`.
In test/format.test.js, add the test "the currency comes first" with \`assert.equal(formatted(2, '€'), '€2.00')\`.`,
    labels: ['backend'],
  },
];

/** The scripted agent knows it by its last words, and answers with a plan in parts. */
export const featureIssue = {
  title: 'Ship orders of 50 € for free',
  body: 'This needs the rule, a page and tests: three pull requests, please.',
};
