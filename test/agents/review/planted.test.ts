// @module-tag slow

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { AnthropicExecutor } from '../../../src/agents/executors/anthropic/executor.ts';
import { promptKey } from '../../../src/protocol/values/task-key.ts';
import { blocksOf, type Call } from '../../support/messages-api/call.ts';
import { messagesApi } from '../../support/messages-api/kind.ts';
import { type Script, says, turn, uses } from '../../support/messages-api/script.ts';
import { usePc } from '../pc.ts';
import { jobFor } from '../support.ts';

/** A line with a mistake, and the same line without it. */
const planted = {
  'an assignment in a condition': ["if (user.role = 'admin') open();", "if (user.role === 'admin') open();"],
  'a loop that goes too far': [
    'for (let i = 0; i <= all.length; i += 1) sum += all[i];',
    'for (const one of all) sum += one;',
  ],
  'an error that nobody hears of': ['try { save(); } catch {}', 'save();'],
  'a password in the code': ["connect({ password: 'correct horse' });", 'connect({ password: env.PASSWORD });'],
  'a test that leaves out all others': [
    "test.only('adds', () => check(add(1, 2)));",
    "test('adds', () => check(add(1, 2)));",
  ],
  'a comparison with NaN': ['if (price === NaN) refuse();', 'if (Number.isNaN(price)) refuse();'],
  'a query made of text': [
    "db.query('select * from users where id = ' + id);",
    "db.query('select * from users where id = ?', id);",
  ],
  'a forgotten breakpoint': ['debugger;', 'start();'],
  'a wrong number': ['const minutes = hours * 24;', 'const minutes = hours * 60;'],
  'a condition the wrong way round': ['const isAdult = age < 18;', 'const isAdult = age >= 18;'],
} as const satisfies Readonly<Record<string, readonly [wrong: string, right: string]>>;

/** What plays the model knows only these rules, so it cannot find mistakes that need an understanding of the task. */
const rules: readonly (readonly [RegExp, string])[] = [
  [/if \([^=!<>)]*[^=!<>]=[^=>]/, 'an assignment in a condition'],
  [/<= \w+\.length/, 'the loop goes one too far'],
  [/catch (?:\(\w+\) )?\{\s*\}/, 'nobody hears of the error'],
  [/password: '/, 'a password in the code'],
  [/\btest\.only\(/, 'no other test runs'],
  [/[!=]== NaN/, 'nothing equals NaN'],
  [/query\([^?]*' \+/, 'whoever chooses the value can change the query'],
  [/\bdebugger\b/, 'a breakpoint'],
];
const mistakesIn = (text: string): readonly string[] =>
  rules.flatMap(([rule, what]) => (rule.test(text) ? [`REMARK: shop.js: ${what}`] : []));

/** Looks at the change as the prompt says, and applies the rules to the lines that it adds. */
const reviews: Script = (call) => {
  if (call.turnsSoFar === 0)
    return turn([uses('bash', { command: /git diff \w+ HEAD/.exec(textIn(call))?.[0] ?? '' })]);
  const added = [...textIn(call).matchAll(/^\+(?!\+)(.*)$/gm)].map(([, line = '']) => line);
  return turn([
    says(
      [...added.flatMap(mistakesIn), ...(mistakesIn(added.join('\n')).length === 0 ? ['NO REMARKS'] : [])].join('\n'),
    ),
  ]);
};
const textIn = ({ messages }: Call): string =>
  messages
    .flatMap(blocksOf)
    .map(({ text, content }) => String(text ?? (typeof content === 'string' ? content : blockText(content))))
    .join('\n');
const blockText = (content: unknown): string =>
  Array.isArray(content) ? content.map((one: { text?: string }) => one.text ?? '').join('\n') : '';

const pc = usePc();

test('of ten planted mistakes, eight go back to the agent and are corrected', async () => {
  await using api = await messagesApi.start(reviews);
  const reviewer = new AnthropicExecutor({
    apiKey: 'sk-ant-any',
    baseUrl: api.url,
    backoffMs: [1],
    selfHostedModel: null,
    headers: {},
  });
  pc.opensPullRequests();
  const corrected: string[] = [];
  for (const [name, versions] of Object.entries(planted)) {
    const folder = join(pc.folder, name);
    mkdirSync(folder);
    for (const [i, line] of versions.entries()) writeFileSync(join(folder, String(i)), `${line}\n`);
    // The agent corrects its mistake as soon as somebody tells it.
    const agent = `cp '${folder}'/$(grep -c '^Another agent has read your change') shop.js`;
    const { job, published } = pc.start(agent, jobFor(pc.task({ key: promptKey(name) })), { reviewer });
    await published();
    const isCorrected = pc.fileOf(job.task, 'shop.js') === versions[1];
    const verdict = isCorrected
      ? 'Reviewed by anthropic: 1 remark'
      : 'Reviewed by anthropic, which found nothing to correct';
    expect(pc.forge.pulls.at(-1)?.body).toContain(verdict);
    if (isCorrected) corrected.push(name);
  }
  expect(corrected).toEqual(Object.keys(planted).slice(0, 8));
});

test('the rules find nothing in the corrected lines', () => {
  expect(Object.values(planted).flatMap(([, right]) => mistakesIn(right))).toEqual([]);
});
