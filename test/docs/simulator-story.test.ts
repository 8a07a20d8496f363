// @module-tag slow

import { execSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectRoot } from '../support/vitest/tags.ts';

// A change to the core can alter what a seed generates. If this test fails, choose another seed for the README.
test("the README's simulation shows a leader, a specialist that wins, and a reassignment", () => {
  const [command = ''] = /npm run simulate [^`\n]+/.exec(readFileSync(join(projectRoot, 'README.md'), 'utf8')) ?? [];
  const report = execSync(command, { cwd: projectRoot, encoding: 'utf8', stdio: 'pipe' });
  expect(report).toMatch(/(?:prefers|requires) (\w+)\n.* wins the vote .*\n.* bids, best first: \w+ \(\1\)/);
  expect(report).toMatch(/starts its agent.*the leader gives up.*gets the task next/s);
});
