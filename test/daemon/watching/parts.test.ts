// @module-tag slow
// @module-tag ci

import { expect, test } from 'vitest';
import { watchedMesh } from './polling-pc.ts';

test('ten parts that block each other are done in order by two PCs, on another base, and then their parent', async () => {
  const parent = 11;
  const parts = Array.from({ length: 10 }, (_, index) => ({
    number: index + 1,
    title: 'A part',
    parent,
    blockedBy: [index],
  }));
  await using mesh = await watchedMesh([...parts, { number: parent, title: 'All of it' }], 'develop');
  const { github } = mesh;
  const started = () => mesh.submitted().map((source) => (source.type === 'issue' ? source.number : 0));
  const said = (issue: number) => github.comments(issue).map(({ body }) => body);
  await mesh.clock.pass(1_000);
  for (let issue = parent; issue > 0; issue -= 1) github.label(issue, 'peer', 'anna');
  let poll = mesh.start('alpha');
  await poll();
  expect(said(parent)).toEqual([expect.stringContaining('waits until #1, #2, #3')]);
  for (const { number } of parts) {
    const pull = mesh.publish(number);
    if (number === 5) poll = mesh.start('beta');
    if (number % 5 === 0) await poll();
    expect(started()).toEqual(parts.slice(0, number).map((part) => part.number));
    github.mergePull(pull);
    await poll();
  }
  expect(started().at(-1)).toBe(parent);
  expect(said(10)).toEqual([expect.stringMatching(/merged into `develop`.*close this issue yourself/s)]);
});
