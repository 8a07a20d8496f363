import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';
import { japaneseKeywords } from '../../../../src/agents/intake/classify/japanese-keywords.ts';
import { keywords, labelKeywords } from '../../../../src/agents/intake/classify/keywords.ts';
import { explicitRequirements, inferRequirements } from '../../../../src/agents/intake/classify/requirements.ts';
import { draftSchema } from '../../../../src/protocol/task/draft.ts';

const issuesSchema = z.array(
  z.strictObject({
    title: z.string(),
    labels: z.array(z.string()),
    wants: z.array(z.string()),
    body: z.string(),
  }),
);
type Issue = z.infer<typeof issuesSchema>[number];

const issuesIn = (file: string): readonly Issue[] =>
  issuesSchema.parse(parse(readFileSync(new URL(file, import.meta.url), 'utf8')));
const requiredBy = ({ title, body }: Issue) => inferRequirements({ title, text: body, labels: [] });

it.each([
  ['issues.yaml', 0.9],
  // The word lists were not written for these.
  ['held-out.yaml', 0.85],
])('the specialties are found from the words alone for most of %s', (file, least) => {
  const issues = issuesIn(file);
  const missed = issues.filter((issue) => requiredBy(issue).specialties.join() !== issue.wants.join());
  expect(issues.length).toBeGreaterThanOrEqual(20);
  expect(missed.length / issues.length, missed.map(({ title }) => title).join('\n')).toBeLessThanOrEqual(1 - least);
});

describe('labels', () => {
  it.each([
    [['backend', 'bug'], ['backend'], 'label backend'],
    [['area: Frontend'], ['frontend'], 'label area: Frontend'],
    [['area/ci'], ['devops'], 'label area/ci'],
    [['ci/cd'], ['devops'], 'label ci/cd'],
    [['C-accessibility'], ['frontend'], 'label C-accessibility'],
    [['kind/flake'], ['testing'], 'label kind/flake'],
    [['🎨 css'], ['frontend'], 'label 🎨 css'],
    [['バックエンド'], ['backend'], 'label バックエンド'],
    [['領域：フロント', 'バグ'], ['frontend'], 'label 領域：フロント'],
    [['サーバ', 'ＣＩ'], ['backend', 'devops'], 'labels サーバ, ＣＩ'],
    [['テスト済み', 'コンテスト'], [], 'no label or keyword names a specialty'],
    [['tests', 'api', 'database'], ['backend', 'testing'], 'labels tests, api, database'],
    [['specialty:mobile'], ['mobile'], 'label specialty:mobile'],
    [['specialty: Not A Name!'], [], 'no label or keyword names a specialty'],
    [
      ['constructor', '__proto__', 'good first issue', 'needs tests', 'tested', ''],
      [],
      'no label or keyword names a specialty',
    ],
    [[], [], 'no label or keyword names a specialty'],
  ])('give specialties and a reason: %j', (labels, specialties, reason) => {
    expect(inferRequirements({ title: '', text: '', labels })).toEqual({ specialties, explicit: false, reason });
  });

  it('win over the text', () => {
    const css = { title: 'The CSS of the button', text: 'Its layout.' };
    expect(inferRequirements({ ...css, labels: ['backend'] }).specialties).toEqual(['backend']);
    expect(inferRequirements({ ...css, labels: ['bug'] }).specialties).toEqual(['frontend']);
  });
});

describe('words', () => {
  const of = (title: string, text = '') => inferRequirements({ title, text, labels: [] });

  it('are given as the reason, the strongest first', () => {
    expect(of('Buttons overlap', 'The layout breaks, the CSS is to blame.')).toEqual({
      specialties: ['frontend'],
      explicit: false,
      reason: 'title and text: button, overlap, css, layout',
      isGuess: true,
    });
  });

  it('for two specialties with equal scores select none, and the reason has the scores', () => {
    expect(of('The button and the database')).toEqual({
      specialties: [],
      explicit: false,
      reason: 'title and text hint at backend, frontend, but not clearly',
    });
  });

  it('match only as a whole: a contest is not a test', () => {
    expect(of('Contestants attest to the greatest protest').reason).toBe('no label or keyword names a specialty');
  });

  it.each([
    ['Reactの商品カードにCSSアニメーションを追加', 'frontend'],
    ['Dockerfileを見直してDockerイメージを小さくする', 'devops'],
    ['ＰｏｓｔｇｒｅＳＱＬへの接続が切れる', 'backend'],
    ['给订单模块补充pytest用例', 'testing'],
    ['Kubernetes에서 재시작이 반복됨', 'devops'],
    ['แก้ไขCSSของหน้าแรก', 'frontend'],
    ['注文のデータベースでデッドロックが起きる', 'backend'],
    ['サーバが応答しない', 'backend'],
    ['サーバーエラーになる', 'backend'],
    ['ﾕﾆｯﾄﾃｽﾄを増やす', 'testing'],
  ])('are found in any script, also without spaces: %s', (title, specialty) => {
    expect(of(title).specialties).toEqual([specialty]);
  });

  it('match only as a whole in Japanese too', () => {
    expect(of('コンテストのプラットフォームを選ぶ').reason).toBe('no label or keyword names a specialty');
  });

  it('count if they follow a link without a space', () => {
    expect(of('', 'https://x.example/aのボタンとモーダル').specialties).toEqual(['frontend']);
  });

  it('in code, quotes, comments and links are ignored', () => {
    const words = 'web: GET /api 500, postgres, redis, nginx, sql';
    for (const text of [
      `\`\`\`\n${words}\n\`\`\``,
      `~~~\n${words}`,
      `> ${words}`,
      `<!-- ${words} -->`,
      'https://x.example/css/sql',
    ])
      expect(of('Hover state of the icon', text)).toMatchObject({
        specialties: ['frontend'],
        reason: expect.stringMatching(/^title and text: /),
      });
    expect(of('Hover state of the icon', words).specialties).toEqual([]);
  });

  it('are listed only once', () => {
    const wordsOf = (language: typeof keywords) =>
      Object.values(language)
        .flatMap((byWeight) => Object.values(byWeight))
        .flatMap((list) => list.split(',').map((one) => one.trim().replaceAll(/\s+/g, ' ')));
    const all = [...wordsOf(keywords), ...wordsOf(japaneseKeywords)];
    expect(all.filter((word, index) => all.indexOf(word) !== index)).toEqual([]);
    for (const word of [...wordsOf(keywords), ...Object.values(labelKeywords)]) expect(word).toMatch(/^[a-z0-9 ,\n]+$/);
  });

  it('of any text give a valid result', async () => {
    const requires = draftSchema.shape.requires;
    await fc.assert(
      fc.property(fc.string({ unit: 'binary' }), fc.string(), fc.array(fc.string()), (title, text, labels) => {
        const found = inferRequirements({ title, text, labels });
        expect(requires.parse(found)).toEqual(found);
        expect(inferRequirements({ title, text, labels })).toEqual(found);
      }),
    );
  });
});

it('specialties that a person names are marked as explicit', () => {
  expect(explicitRequirements(['testing'])).toMatchObject({ specialties: ['testing'], explicit: true });
});
