import { expect, test } from 'vitest';
import { applyEdits, pipelineOf, type Texts, treeOf } from '../support.ts';

const manifestOf = (name: string, scripts: object = { test: 'node --test' }): Texts => ({
  [`${name}/package.json`]: JSON.stringify({ name: `@shop/${name}`, scripts }),
});
const sideBySide = { ...manifestOf('price'), ...manifestOf('cart'), ...manifestOf('price-list', {}) };
const workspace = { ...sideBySide, 'package.json': JSON.stringify({ workspaces: ['*'] }) };

async function readAfter(files: Texts, changedPath = 'price/index.js') {
  const pipeline = await pipelineOf(treeOf(applyEdits(files, { [changedPath]: 'new' })), { start: treeOf(files) });
  const tests = pipeline.jobs.flatMap(({ steps }) => steps).filter(({ role }) => role === 'test');
  return {
    deciding: pipeline.suites.map(({ id }) => id),
    running: tests.map(({ folder }) => folder),
    untouched: pipeline.untouched.map(({ folder }) => folder),
  };
}

test.each<[files: Texts, source: string]>([
  [workspace, "const { net } = require('@shop/price');"],
  [workspace, 'import {\n  net,\n} from "@shop/price/net.js";'],
  [workspace, "import '@shop/price';"],
  [workspace, 'await import(`@shop/price`);'],
  [workspace, "export * from '../../price';"],
  [sideBySide, "require('../../price/index.js');"],
  [{ ...workspace, 'price-list/index.js': "import '@shop/price';" }, "import '@shop/price-list';"],
])('the tests of a package that imports a changed one run, but do not decide: %#', async (files, source) => {
  expect(await readAfter({ ...files, 'cart/src/total.ts': source })).toEqual({
    deciding: ['price npm test'],
    running: ['price', 'cart'],
    untouched: [],
  });
});

test.each<[files: Texts, source: string, changedPath?: string]>([
  [workspace, "import '@shop/price-list';"],
  [workspace, "import './price';"],
  [workspace, "import '../../price-list/index.js';"],
  [workspace, "console.log('@shop/price');"],
  [sideBySide, "import '@shop/price';"],
  [workspace, "import '@shop/price';", 'price/README.md'],
])('those of another package stay untouched: %#', async (files, source, changedPath) => {
  const { running, untouched } = await readAfter({ ...files, 'cart/src/total.ts': source }, changedPath);
  expect([running, untouched]).toEqual([['price'], ['cart']]);
});
