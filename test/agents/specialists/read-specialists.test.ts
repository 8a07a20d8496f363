import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import {
  readBuiltInSpecialists,
  readRepositorySpecialists,
  readUserSpecialists,
} from '../../../src/agents/specialists/read-specialists.ts';
import { formatSpecialistProblem } from '../../../src/agents/specialists/specialist.ts';
import { useFolder } from '../support.ts';
import { specialistFile } from './files.ts';

const folder = useFolder();
let agents = '';
let outside = '';
beforeEach(() => {
  agents = join(folder.path, 'repository', '.claude', 'agents');
  outside = join(folder.path, 'outside');
  mkdirSync(agents, { recursive: true });
  mkdirSync(outside);
});
const write = (name: string, text: string): void => writeFileSync(join(agents, name), text);
const read = () => readRepositorySpecialists(join(folder.path, 'repository'));
const namesOf = async () => (await read()).specialists.map(({ name }) => name);
const problemsOf = async () => (await read()).problems.map(formatSpecialistProblem);

describe('the built-in specialists', () => {
  it('are five, and only frontend names a model', async () => {
    const { specialists, problems } = await readBuiltInSpecialists();
    expect(problems).toEqual([]);
    expect(Object.fromEntries(specialists.map(({ name, model }) => [name, model]))).toEqual({
      backend: null,
      devops: null,
      frontend: 'claude-haiku-5-5',
      general: null,
      testing: null,
    });
  });

  it('say how to explore, test, stop and report, and can edit files and run commands', async () => {
    for (const { prompt, tools, origin } of (await readBuiltInSpecialists()).specialists) {
      expect(origin).toBe('built-in');
      for (const part of [
        /^## Find out first$/m,
        /^## (?:Test|Check|Write)/m,
        /^## Leave alone$/m,
        /^## Stop/m,
        /\bReport\b/i,
      ]) {
        expect(prompt).toMatch(part);
      }
      expect(tools).toBeNull();
    }
  });
});

describe('a folder of specialists', () => {
  it('that does not exist has no specialists and no problems', async () => {
    const none = { specialists: [], problems: [], skippedFiles: [] };
    expect(await readUserSpecialists(join(folder.path, 'no-home'))).toEqual(none);
    expect(await readRepositorySpecialists(outside)).toEqual(none);
  });

  it('is read in the order of the file names, with its subfolders, and only visible Markdown files', async () => {
    write('b.MD', specialistFile('bravo'));
    write('a.md', specialistFile('alpha'));
    mkdirSync(join(agents, 'more'));
    write('more/c.markdown', specialistFile('charlie'));
    write('notes.txt', 'no specialist');
    write('.a.md.swp', 'of an editor');
    symlinkSync('vera@desk.4711', join(agents, '.#a.md'));
    symlinkSync('..', join(agents, 'more', 'circle'));
    expect(await read()).toMatchObject({
      specialists: [
        { name: 'alpha', origin: 'repository', path: '.claude/agents/a.md' },
        { name: 'bravo', origin: 'repository', path: '.claude/agents/b.MD' },
        { name: 'charlie', origin: 'repository', path: '.claude/agents/more/c.markdown' },
      ],
      problems: [],
    });
  });

  it('reports each bad file with its line, and loads the good ones', async () => {
    write('a.md', specialistFile('alpha'));
    write('broken.md', '---\nname: b\ntools: 5\n---\n');
    write('README.md', '# About these agents');
    symlinkSync('/nowhere', join(agents, 'link.md'));
    expect(await namesOf()).toEqual(['alpha']);
    expect(await problemsOf()).toEqual([
      expect.stringMatching(/^\.claude\/agents\/broken\.md:3: tools: names expected/),
      expect.stringMatching(/^\.claude\/agents\/link\.md: ENOENT/),
    ]);
    expect((await read()).skippedFiles).toMatchObject([{ path: '.claude/agents/README.md', line: 1 }]);
  });

  it('keeps the first of two specialists with the same name, and reports the second', async () => {
    write('a.md', specialistFile('same', 'first'));
    write('b.md', `---\n# mine\nname: same\ndescription: second\n---\n`);
    expect((await read()).specialists).toMatchObject([{ prompt: 'first' }]);
    const message = 'left out: the name same is taken by .claude/agents/a.md';
    expect((await read()).skippedFiles).toEqual([{ path: '.claude/agents/b.md', line: 3, message }]);
  });

  it('skips and reports files that are over 64 KiB or in another alphabet than their encoding says', async () => {
    write('fits.md', specialistFile('fits', 'x'.repeat(60_000)));
    write('large.md', specialistFile('large', 'x'.repeat(65_536)));
    writeFileSync(join(agents, 'russian.md'), Buffer.from(`---\nname: a\n---\n\xcf\xf0\xe8\xe2\xe5\xf2`, 'latin1'));
    expect(await namesOf()).toEqual(['fits']);
    expect(await problemsOf()).toEqual([
      '.claude/agents/large.md: larger than 64 KiB: shorten it',
      '.claude/agents/russian.md:4: not UTF-8: save it as UTF-8',
    ]);
  });

  it('is read up to 1000 files', async () => {
    for (let index = 1_000; index < 2_001; index += 1) write(`${index}.md`, specialistFile(`s${index}`));
    expect(await namesOf()).toHaveLength(1_000);
    expect(await problemsOf()).toEqual(['.claude/agents: more than 1000 files: the rest is left out']);
    // A peer does not start with a part of the person's own.
    const own = await readUserSpecialists(join(folder.path, 'repository', '.claude'));
    expect(own).toMatchObject({
      specialists: [],
      problems: [{ path: agents, message: 'more than 1000 files, the limit' }],
    });
  });

  it('skips a named pipe instead of waiting for it', async () => {
    execFileSync('mkfifo', [join(agents, 'pipe.md')]);
    expect(await problemsOf()).toEqual(['.claude/agents/pipe.md: not a regular file']);
  });
});

describe('a symbolic link', () => {
  const left = 'a link that leads out of the repository';

  it('that leads out of the repository is not followed, whether it is a file or a folder above it', async () => {
    writeFileSync(join(outside, 'secret.md'), specialistFile('secret'));
    symlinkSync(join(outside, 'secret.md'), join(agents, 'file.md'));
    symlinkSync('../../../outside/secret.md', join(agents, 'relative.md'));
    symlinkSync('/dev/zero', join(agents, 'zero.md'));
    expect(await namesOf()).toEqual([]);
    expect(await problemsOf()).toEqual([
      `.claude/agents/file.md: ${left}`,
      `.claude/agents/relative.md: ${left}`,
      `.claude/agents/zero.md: ${left}`,
    ]);

    const other = join(folder.path, 'other');
    mkdirSync(join(outside, 'agents'));
    writeFileSync(join(outside, 'agents', 'secret.md'), specialistFile('secret'));
    mkdirSync(other);
    symlinkSync(outside, join(other, '.claude'));
    expect(await readRepositorySpecialists(other)).toEqual({
      specialists: [],
      problems: [{ path: '.claude/agents', line: null, message: left }],
      skippedFiles: [],
    });
  });

  it('to a sibling folder that begins with the repository’s name is not followed', async () => {
    const sibling = join(folder.path, 'repository-of-another');
    mkdirSync(sibling);
    writeFileSync(join(sibling, 'secret.md'), specialistFile('secret'));
    symlinkSync(join(sibling, 'secret.md'), join(agents, 'file.md'));
    expect(await problemsOf()).toEqual([`.claude/agents/file.md: ${left}`]);
  });

  it('that stays within the repository is followed', async () => {
    writeFileSync(join(folder.path, 'repository', 'shared.md'), specialistFile('shared'));
    symlinkSync('../../shared.md', join(agents, 'a.md'));
    expect(await namesOf()).toEqual(['shared']);
  });

  it('in the user’s own folder may lead anywhere', async () => {
    writeFileSync(join(outside, 'mine.md'), specialistFile('mine'));
    mkdirSync(join(folder.path, 'home', 'agents'), { recursive: true });
    symlinkSync(join(outside, 'mine.md'), join(folder.path, 'home', 'agents', 'mine.md'));
    const { specialists } = await readUserSpecialists(join(folder.path, 'home'));
    expect(specialists).toMatchObject([
      { name: 'mine', origin: 'home', path: join(folder.path, 'home', 'agents', 'mine.md') },
    ]);
  });
});
