import { expect, it } from 'vitest';
import { moveResources } from '../../../src/base/files/dispose-stack.ts';

it('moved resources stay open until the object that they were spread into is disposed of', async () => {
  const closed: string[] = [];
  async function open() {
    await using resources = new AsyncDisposableStack();
    const name = resources.adopt('server', (one) => void closed.push(one));
    return { name, ...moveResources(resources) };
  }
  const owner = await open();
  expect(closed).toEqual([]);
  await owner[Symbol.asyncDispose]();
  expect(closed).toEqual(['server']);
});
