// @module-tag slow

import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectRoot } from '../support/vitest/tags.ts';

const script = join(projectRoot, '.ci/run');
const env = { PATH: process.env.PATH, HOME: process.env.HOME };
const list = (...args: readonly string[]): readonly string[] =>
  execFileSync(script, ['--list', ...args], { env, encoding: 'utf8' })
    .split('\n')
    .filter(Boolean);

test('eight pieces together have each test file and each swarm of the long run once', () => {
  const whole = list('--long');
  const pieces = Array.from({ length: 8 }, (_, index) => list('--long', '--shard', `${index + 1}/8`));
  expect(whole).toEqual(expect.arrayContaining(['[e2e] test/e2e/forge/story.test.ts', '[swarm] --seeds 500']));
  expect(pieces.flat().toSorted()).toEqual(whole.toSorted());
  const sizes = pieces.map(({ length }) => length);
  expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(2);
});

test('two pieces together have each test file and each swarm of the usual run once', () => {
  const pieces = ['1/2', '2/2'].map((piece) => list('--shard', piece));
  expect(pieces.flat().toSorted()).toEqual(list().toSorted());
  expect(pieces.map(({ length }) => length > 100)).toEqual([true, true]);
});

test.each(['--long --shard 9/8', '--long --shard 0/8', '--long --shard'])('`%s` is refused', (args) => {
  expect(spawnSync(script, ['--list', ...args.split(' ')], { env }).status).toBe(2);
});
