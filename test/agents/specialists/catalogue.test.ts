import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { chooseSpecialist, embedUserSpecialist, readCatalogue } from '../../../src/agents/specialists/catalogue.ts';
import { readRepositorySpecialists } from '../../../src/agents/specialists/read-specialists.ts';
import { defaultSpecialist, noSpecialists } from '../../../src/agents/specialists/specialist.ts';
import type { Draft } from '../../../src/protocol/task/draft.ts';
import { documentOf } from '../../daemon/settings/documents.ts';
import { taskFor, useFolder } from '../support.ts';
import { specialistFile, writeFiles } from './files.ts';

const folder = useFolder();
const home = (): string => join(folder.path, 'home');
const repository = (): string => join(folder.path, 'repository');
const own = (files: Readonly<Record<string, string>>): void => writeFiles(join(home(), 'agents'), files);
const ofRepository = (files: Readonly<Record<string, string>>): void =>
  writeFiles(join(repository(), '.claude', 'agents'), files);

async function choose(...specialties: readonly string[]) {
  const task = taskFor('/r', { requires: { specialties: [...specialties], explicit: false, reason: '' } });
  return chooseSpecialist(task, await readCatalogue(home()), await readRepositorySpecialists(repository()));
}

describe('a task', () => {
  it('gets the specialist for the specialty that it requires', async () => {
    const { specialist, logLines } = await choose('frontend');
    expect(specialist).toMatchObject({ name: 'frontend', model: 'claude-haiku-5-5', isModelBuiltIn: true });
    expect(logLines).toEqual(['specialist frontend (built in)']);
  });

  it('that requires several specialties gets the first existing specialist', async () => {
    expect((await choose('mobile', 'testing', 'backend')).specialist.name).toBe('testing');
  });

  it('that requires no specialty, or an unknown one, gets the general specialist', async () => {
    expect((await choose()).specialist.name).toBe('general');
    expect(await choose('mobile')).toMatchObject({
      specialist: { name: 'general' },
      logLines: ['neither this PC nor the task has a specialist for mobile', 'specialist general (built in)'],
    });
  });

  it('gets an empty specialist if there are none at all', async () => {
    expect(chooseSpecialist(taskFor('/r'), noSpecialists, await readRepositorySpecialists(repository()))).toEqual({
      specialist: defaultSpecialist,
      logLines: ['no specialist'],
    });
  });
});

describe('if specialists have the same name', () => {
  it('the user’s own wins over the built-in one', async () => {
    own({ 'mine.md': specialistFile('backend', 'Mine.'), 'mobile.md': specialistFile('mobile') });
    expect((await choose('backend')).specialist.prompt).toBe('Mine.');
    expect((await choose('backend')).logLines).toEqual([`specialist backend (${join(home(), 'agents', 'mine.md')})`]);
    expect((await choose('mobile')).specialist.prompt).toBe('You are mobile.');
  });

  it('the repository’s wins over both', async () => {
    own({ 'mine.md': specialistFile('backend', 'Mine.') });
    ofRepository({ 'api.md': specialistFile('backend', 'Theirs.'), 'g.md': specialistFile('general', 'All theirs.') });
    expect(await choose('backend')).toMatchObject({
      specialist: { prompt: 'Theirs.' },
      logLines: ['specialist backend (.claude/agents/api.md)'],
    });
    expect((await choose()).specialist.prompt).toBe('All theirs.');
    expect((await choose('testing')).logLines).toEqual(['specialist testing (built in)']);
  });

  it('problems are noted only for the file that was chosen', async () => {
    ofRepository({
      'backend.md': specialistFile('backend', 'Theirs.', 'tools: Raed, Write\n'),
      'testing.md': specialistFile('testing', 'Theirs.', 'model: sonet\n'),
    });
    expect((await choose('backend')).logLines).toEqual([
      '.claude/agents/backend.md:4: tools: unknown tool Raed is ignored',
      'specialist backend (.claude/agents/backend.md)',
    ]);
  });

  it('a malformed file of the repository is skipped with a note, and the next one is used', async () => {
    ofRepository({
      'backend.md': '---\nname: backend\ntools: 5\n---\n',
      'ok.md': specialistFile('testing', 'Theirs.'),
    });
    expect(await choose('backend')).toMatchObject({
      specialist: { name: 'backend', origin: 'built-in' },
      logLines: [
        expect.stringMatching(/^left out: \.claude\/agents\/backend\.md:3: tools: names expected/),
        'specialist backend (built in)',
      ],
    });
    expect((await choose('testing')).specialist.prompt).toBe('Theirs.');
  });
});

const requiring = (specialty: string) => ({ specialties: [specialty], explicit: false, reason: '' });
const guessing = (specialty: string) => ({ ...requiring(specialty), isGuess: true as const });

describe('the model', () => {
  it.each([
    ['a built-in specialist', 'frontend', {}, null, false, 'claude-haiku-5-5'],
    ['config.json, before a built-in specialist', 'frontend', {}, 'opus', false, 'opus'],
    ['a specialist of one’s own, before config.json', 'mobile', {}, 'opus', false, 'fable'],
    ['the task, before all others', 'mobile', { model: 'haiku' }, 'opus', true, 'haiku'],
    ['the agent, once work has failed on a small one', 'frontend', {}, null, true, null],
    ['the agent, if a guess leads to a small one', 'frontend', { requires: guessing('frontend') }, null, false, null],
    [
      'a specialist also after a guess, if it is not small',
      'mobile',
      { requires: guessing('mobile') },
      null,
      false,
      'fable',
    ],
    ['a specialist also after a failure, if it is not small', 'mobile', {}, null, true, 'fable'],
  ])('is that of %s', async (_, specialty, asked, model, hasFailed, expected) => {
    own({ 'mobile.md': specialistFile('mobile', 'Mine.', 'model: fable\n') });
    const task = taskFor('/r', { requires: requiring(specialty), ...asked });
    const { specialist } = chooseSpecialist(
      task,
      await readCatalogue(home()),
      await readRepositorySpecialists(repository()),
      {
        model,
        hasFailed,
      },
    );
    expect(specialist.model).toBe(expected);
  });
});

describe('a specialist of one’s own', () => {
  const elsewhere = () => join(folder.path, 'server');
  async function onServer(prompt: string, requires: Draft['requires'] = requiring('opus')) {
    own({ 'opus.md': specialistFile('opus', prompt, 'model: opus\n') });
    const said: string[] = [];
    const task = taskFor('/r', {
      requires: await embedUserSpecialist(requires, home(), [], (one) => said.push(one)),
    });
    return {
      said,
      ...chooseSpecialist(task, await readCatalogue(elsewhere()), await readRepositorySpecialists(repository())),
    };
  }

  it('travels with the task to a PC that lacks it', async () => {
    expect(await onServer('Mine.')).toMatchObject({
      specialist: { name: 'opus', prompt: 'Mine.', model: 'opus' },
      logLines: ['specialist opus (sent with the task)'],
    });
  });

  it('gives way to the file of that name on the PC that does the work', async () => {
    writeFiles(join(elsewhere(), 'agents'), { 'opus.md': specialistFile('opus', 'Of the server.') });
    expect((await onServer('Mine.')).specialist.prompt).toBe('Of the server.');
  });

  it('stays at home if it is only a guess and too large for a task, and the person is told', async () => {
    const { said, specialist } = await onServer('word '.repeat(8_000), { ...requiring('opus'), isGuess: true });
    expect([specialist.name, said]).toEqual(['general', [expect.stringContaining('larger than 32 KiB')]]);
  });
});

it.each([
  ['effort: High\n', 'low', 'high', false],
  ['', 'low', 'low', false],
  ['', null, undefined, false],
  ['effort: huge\n', 'low', 'low', true],
] as const)('a specialist with %j and the configured effort %s gets %s', async (line, effort, expected, isWarned) => {
  own({ 'general.md': specialistFile('general', 'Mine.', line) });
  const options = { model: null, effort, hasFailed: false };
  const choice = chooseSpecialist(
    taskFor('/r'),
    await readCatalogue(home()),
    await readRepositorySpecialists(repository()),
    options,
  );
  expect([choice.specialist.effort, choice.logLines.some((text) => text.includes('effort:'))]).toEqual([
    expected,
    isWarned,
  ]);
});

describe("another PC's specialist", () => {
  const sharing = (pc: string, name: string, modifiedAt: number, model = 'opus') =>
    documentOf(pc, {
      specialists: [{ name, model, modifiedAt, file: specialistFile(name, `Of ${pc}.`, `model: ${model}\n`) }],
    });
  const otherPcs = [sharing('desktop', 'docs', 2), sharing('attic', 'docs', 1), sharing('mini', 'general', 1)];
  const choice = { model: null, hasFailed: false };
  const embed = (requires: Draft['requires'], documents = otherPcs) =>
    embedUserSpecialist(requires, home(), documents, () => {});
  const promptFor = async (requires: Draft['requires']) =>
    chooseSpecialist(
      taskFor('/r', { requires }),
      await readCatalogue(home()),
      await readRepositorySpecialists(repository()),
      choice,
      otherPcs,
    ).specialist.prompt;

  it('applies in its newest copy, unless this PC has a file of that name', async () => {
    expect(await promptFor(requiring('docs'))).toBe('Of desktop.');
    own({ 'docs.md': specialistFile('docs', 'Mine.') });
    expect(await promptFor(requiring('docs'))).toBe('Mine.');
  });

  it.each([
    ['a guess', { ...requiring('docs'), isGuess: true as const }],
    ['the fallback', requiring('mobile')],
  ])('is not borrowed for %s', async (_, requires) => {
    expect([await promptFor(requires), await embed(requires)]).toEqual([expect.not.stringMatching(/^Of /), requires]);
  });

  it('travels with the task, and so does its model unless that is small', async () => {
    expect((await embed(requiring('docs'))).specialist).toMatchObject({
      file: expect.stringContaining('Of desktop.'),
      model: 'opus',
    });
    expect((await embed(requiring('docs'), [sharing('desktop', 'docs', 1, 'haiku')])).specialist).not.toHaveProperty(
      'model',
    );
  });

  it('gives a task its model even if the file is too large to travel with it', async () => {
    own({ 'docs.md': specialistFile('docs', 'word '.repeat(8_000), 'model: opus\n') });
    expect((await embed(requiring('docs'), [])).specialist).toEqual({ name: 'docs', file: '', model: 'opus' });
  });
});
