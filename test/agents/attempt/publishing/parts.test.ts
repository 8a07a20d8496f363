// @module-tag slow

import { readFileSync } from 'node:fs';
import { beforeEach, expect, test } from 'vitest';
import type { TaskBody } from '../../../../src/protocol/record.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import { plan } from '../../../watch/parts/world.ts';
import { asModel, usePc, type Worker } from '../../pc.ts';
import { jobFor } from '../../support.ts';

const pc = usePc();
beforeEach(() => pc.opensPullRequests());

const source = { type: 'issue', number: 7, url: 'u', author: 'ann', labels: [] } satisfies TaskSource;
const prints = (text: string): string => `cat <<'END'\n${text}\nEND`;
const circle = plan.replace('backend', 'backend\nAfter: 3');

const start = (worker: Worker, isWatched = true, body: Partial<TaskBody> = {}) =>
  pc.start(worker, jobFor(pc.task({ source, ...body })), { mayHaveParts: () => isWatched });

test("a program's plan is its output from the line with PLAN: on", async () => {
  const { reports } = start(`echo reading; ${prints(`PLAN: ${plan}`)}`);
  expect(await reports.wait('failed')).toMatchObject({ question: 'Do you approve my plan?', plan });
  expect(pc.forge.pulls).toEqual([]);
});

test.each([
  ['in a repository that is not watched', `PLAN:\n${plan}`, false],
  ['without parts', 'PLAN: write b.txt', true],
])('work that is called a plan %s is published', async (_where, text, isWatched) => {
  await start(`echo b > b.txt; ${prints(text)}`, isWatched).published();
  expect(pc.forge.pulls).toHaveLength(1);
});

test.each<[string, Partial<TaskBody>]>([
  ['a proposal', {}],
  ['a plan that was asked for', { source: { ...source, plan: 'wanted' } }],
])('a mistake in %s goes back to the agent once', async (_what, body) => {
  const [wrong, right] = [circle, plan].map((text) => prints(`PLAN:\n${text}`));
  const learns = `if grep -q '"Part 3: Add the mean" waits for itself'; then\n${right}\nelse\n${wrong}\nfi`;
  expect(await start(asModel(learns), true, body).reports.wait('failed')).toMatchObject({ plan });

  const stubborn = start(asModel(`echo run >> ${pc.folder}/runs; ${wrong}`), true, body);
  const failure = await stubborn.reports.wait('failed');
  expect(failure).toMatchObject({
    final: true,
    reason: expect.stringContaining('"Part 1: Add the sum" waits for itself'),
  });
  expect(failure.plan).toBeUndefined();
  expect(readFileSync(`${pc.folder}/runs`, 'utf8')).toBe('run\nrun\n');
});

test('elsewhere, such sections are only steps', async () => {
  const { reports } = start(prints(circle), false, { source: { ...source, plan: 'wanted' } });
  expect(await reports.wait('failed')).toMatchObject({ plan: circle });
});

test.each([
  ['Part of #7.', 'Part of #7.'],
  ['**part of #7**\\r', 'Part of #7.'],
  ['- **Part of #7**: the page follows.', 'Part of #7.'],
  ['> Part of #7.', 'Closes #7.'],
  ['Part of #70.', 'Closes #7.'],
  ['It is part of #7.', 'Closes #7.'],
])('a description with the line "%s" begins with "%s"', async (line, first) => {
  const describes = `printf '# Subtract\\n\\n${line}\\n\\nMore follows.\\n' > "$PEER_OUTPUT_DIR/pull-request.md"`;
  const { pullRequest } = await start(`echo b > b.txt; ${describes}`).published();
  expect(pc.forge.pulls[0]?.body.split('\n')[0]).toBe(first);
  expect(pc.forge.pulls[0]?.body.match(/^[^\w>]*(?:Closes|Part of) #7\b/gim)).toHaveLength(1);
  expect(pullRequest?.isPartial).toBe(first.startsWith('Part') || undefined);
});

test('a follow-up can say that the pull request is only a part', async () => {
  const { branch, pullRequest } = await start('echo b > b.txt; echo Done.').published();
  const continues = { branch, pull: pullRequest };
  const adds = `echo 'Part of #7.' >> "$PEER_OUTPUT_DIR/pull-request.md"`;
  const answers = [{ question: '', answer: 'This does not close the issue.' }];
  await start(adds, true, { round: 2, answers, source: { ...source, continues } }).answered();
  expect(pc.forge.pulls[0]?.body).toMatch(/^Part of #7\.\n/);
  expect(pc.forge.pulls[0]?.body).not.toContain('Closes');
});
