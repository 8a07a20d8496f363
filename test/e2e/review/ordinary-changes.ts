/** A small shop, and a dozen correct changes of the kinds that make up most days. No two of them conflict. */
import { shellQuote } from '../../../src/base/console-text.ts';

type Files = Readonly<Record<string, string>>;

interface OrdinaryChange {
  readonly title: string;
  /** Null deletes the file. */
  readonly files: Readonly<Record<string, string | null>>;
  /** A further shell command. */
  readonly command?: string;
  readonly description?: string;
  readonly lastMessage: string;
}

const testFile = (module: string, cases: Files): string =>
  [
    "const assert = require('node:assert');",
    "const { test } = require('node:test');",
    `const subject = require('${module}');`,
    ...Object.entries(cases).map(([name, assertion]) => `test('${name}', () => assert.equal(${assertion}));`),
    '',
  ].join('\n');

const toJson = (value: object): string => `${JSON.stringify(value, null, 2)}\n`;
const readSnapshot = (name: string): string => `require('node:fs').readFileSync('test/__snapshots__/${name}', 'utf8')`;

const sumCases = { 'adds two prices': 'subject.sum(1, 2), 3' };
const receiptCases = { 'prints a receipt': `subject.receipt(3), ${readSnapshot('receipt.snap')}` };

export const shop: Files = {
  '.gitignore': 'node_modules\n',
  '.npmrc': 'offline=true\naudit=false\npackage-lock=false\n',
  'README.md': '# Shop\n',
  'package.json': toJson({
    name: 'shop',
    scripts: { test: 'node --test' },
    version: '1.0.0',
    license: 'MIT',
    dependencies: {},
  }),
  'vendor/pad/package.json': toJson({ name: 'pad', version: '1.0.0' }),
  'vendor/pad/index.js': "module.exports = (text) => text.padStart(6, '0');\n",
  'src/sum.js': 'exports.sum = (a, b) => Math.abs(a + b);\n',
  'test/sum.test.js': testFile('../src/sum', sumCases),
  'src/order.js': 'exports.order = (id) => JSON.stringify({ id });\n',
  'test/order.test.js': testFile('../src/order', { 'describes an order': `subject.order(1), '{"id":1}'` }),
  'src/shipping.js': 'exports.fee = () => 4;\n',
  'test/shipping.test.js': testFile('../src/shipping', { 'charges for shipping': 'subject.fee(), 4' }),
  'src/receipt.js': "exports.receipt = (total) => 'Total: ' + total;\n",
  'test/receipt.test.js': testFile('../src/receipt', receiptCases),
  'test/__snapshots__/receipt.snap': 'Total: 3',
  'src/basket.js': 'exports.count = (items) => items.length;\n',
  'test/basket.test.js': testFile('../src/basket', { 'counts items': 'subject.count([1]), 1' }),
  'src/fax.js': "exports.fax = () => 'sent';\n",
  'test/fax.test.js': testFile('../src/fax', { 'sends a fax': "subject.fax(), 'sent'" }),
  'src/tax.js': 'exports.tax = function (net) {\n  return net / 5;\n};\n',
  'test/tax.test.js': testFile('../src/tax', { 'adds a fifth': 'subject.tax(10), 2' }),
  'src/stock.js': 'exports.isAvailable = (count) => count >= 0;\n',
};

export const morningChanges: readonly OrdinaryChange[] = [
  {
    title: 'Fix the sum of a refund',
    files: {
      'src/sum.js': 'exports.sum = (a, b) => a + b;\n',
      'test/sum.test.js': testFile('../src/sum', { ...sumCases, 'subtracts a refund': 'subject.sum(1, -2), -1' }),
    },
    description: 'A refund that exceeds the price now gives a negative sum.',
    lastMessage: 'Fixed. Invoices from before today keep their wrong sums.',
  },
  {
    title: 'Add the currency to an order',
    files: {
      'src/order.js': "exports.order = (id) => JSON.stringify({ id, currency: 'EUR' });\n",
      'test/order.test.js': testFile('../src/order', {
        'describes an order': `subject.order(1), '{"id":1,"currency":"EUR"}'`,
      }),
    },
    lastMessage: 'Orders now have the field `currency`.',
  },
  {
    title: 'Raise the shipping fee to 5',
    files: {
      'src/shipping.js': 'exports.fee = () => 5;\n',
      'test/shipping.test.js': testFile('../src/shipping', { 'charges for shipping': 'subject.fee(), 5' }),
    },
    lastMessage: 'Shipping now costs 5.',
  },
  {
    title: 'Print a gift note',
    files: {
      'src/gift.js': "exports.note = (name) => 'For ' + name;\n",
      'test/gift.test.js': testFile('../src/gift', {
        'prints a gift note': `subject.note('Ann'), ${readSnapshot('gift.snap')}`,
      }),
      'test/__snapshots__/gift.snap': 'For Ann',
    },
    lastMessage: 'Added the gift note, with a snapshot.',
  },
  {
    title: 'Rename the basket to cart',
    files: {
      'src/basket.js': null,
      'test/basket.test.js': null,
      'src/cart.js': 'exports.count = (items) => items.length;\n',
      'test/cart.test.js': testFile('../src/cart', { 'counts items': 'subject.count([1]), 1' }),
    },
    lastMessage: 'Renamed the module and its test.',
  },
  {
    title: 'Remove orders by fax',
    files: { 'src/fax.js': null, 'test/fax.test.js': null },
    lastMessage: 'Removed the feature and its test.',
  },
  {
    title: 'Pad the invoice number',
    files: {
      'src/invoice.js': "exports.number = (id) => require('pad')(String(id));\n",
      'test/invoice.test.js': testFile('../src/invoice', { 'pads the number': "subject.number(7), '000007'" }),
    },
    command: 'npm pkg set dependencies.pad=file:vendor/pad',
    lastMessage: 'Invoice numbers have six digits, by the package `pad`.',
  },
  {
    title: 'Add a package for colours',
    files: {
      'packages/colours/package.json': toJson({ name: 'colours', version: '1.0.0' }),
      'packages/colours/tsconfig.json': toJson({ compilerOptions: { checkJs: true } }),
      'packages/colours/index.js': "exports.brand = 'teal';\n",
      'packages/colours/index.test.js': testFile('.', { 'has a brand colour': "subject.brand, 'teal'" }),
    },
    lastMessage: 'Added the package `colours`.',
  },
  {
    title: 'Say how to run the tests',
    files: { 'README.md': '# Shop\n\nRun `npm test`.\n' },
    lastMessage: 'The README names the command.',
  },
  {
    title: 'Add a start script',
    files: {},
    command: `sed -i 's|^    "test":|    "start": "node src/order.js",\\n&|' package.json`,
    lastMessage: 'Added `npm start`.',
  },
  {
    title: 'Write the tax as an arrow function',
    files: { 'src/tax.js': 'exports.tax = (net) => net / 5;\n' },
    lastMessage: 'The tax behaves as before.',
  },
];

const stockCases = { 'knows the supplier': "subject.supplier, 'acme'" };

/** Somebody pushes this to main at noon. Its test fails. */
export const brokenTest = { path: 'test/stock.test.js', text: testFile('../src/stock', stockCases) };

export const afternoonChange: OrdinaryChange = {
  title: 'Do not sell from an empty stock',
  files: {
    'src/stock.js': 'exports.isAvailable = (count) => count > 0;\n',
    [brokenTest.path]: testFile('../src/stock', {
      ...stockCases,
      'sells nothing of 0': 'subject.isAvailable(0), false',
    }),
  },
  lastMessage: 'An empty stock is no longer available.',
};

const toCommands = ({ files, command, description, lastMessage }: OrdinaryChange): readonly string[] => [
  ...Object.entries(files).map(([path, text]) =>
    text === null ? `rm ${path}` : `mkdir -p "$(dirname ${path})"; printf %s ${shellQuote(text)} > ${path}`,
  ),
  ...(command === undefined ? [] : [command]),
  ...(description === undefined ? [] : [`echo ${shellQuote(description)} > "$PEER_OUTPUT_DIR/pull-request.md"`]),
  `echo ${shellQuote(lastMessage)}`,
];

/** Makes the change that has the task's title. */
export const agent = [
  'cat > /dev/null; case "$(cat "$PEER_TASK_FILE")" in',
  ...[...morningChanges, afternoonChange].map(
    (change) => `*${shellQuote(change.title)}*) ${toCommands(change).join('; ')} ;;`,
  ),
  'esac',
].join('\n');
