import { expect, it } from 'vitest';
import { DisposeStack } from '../../../src/base/files/dispose-stack.ts';

it('closes everything, the latest first, even if one cannot be closed', async () => {
  const closed: string[] = [];
  const opened = new DisposeStack();
  opened.adopt('server', (name) => closed.push(name));
  opened.defer(async () => {
    closed.push('watcher');
    throw new Error('the watcher hangs');
  });
  opened.use({ [Symbol.asyncDispose]: async () => void closed.push('screen') });
  await expect(opened[Symbol.asyncDispose]()).rejects.toThrow('the watcher hangs');
  expect(closed).toEqual(['screen', 'watcher', 'server']);
});
