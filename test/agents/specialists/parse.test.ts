import { describe, expect, it } from 'vitest';
import { parseSpecialist } from '../../../src/agents/specialists/parse.ts';

const fileOf = (front: string, body = 'Do it well.'): string => `---\n${front}\n---\n${body}\n`;
const sound = 'name: reviewer\ndescription: Reads what others wrote';
const parse = (file: string) => parseSpecialist(file, 'my-file');
const specialistOf = (file: string) => {
  const parsed = parse(file);
  if (!('specialist' in parsed)) throw new Error(JSON.stringify(parsed));
  return parsed.specialist;
};

describe("a specialist file, in the format of Claude Code's subagents", () => {
  it('consists of front matter and a prompt', () => {
    expect(parse(fileOf(`${sound}\ntools: Read, Grep\nmodel: opus`, '\n# Who\n\n---\n\nYou read.\n\n'))).toEqual({
      specialist: {
        name: 'reviewer',
        description: 'Reads what others wrote',
        prompt: '# Who\n\n---\n\nYou read.',
        model: 'opus',
        tools: ['Read', 'Grep'],
        disallowedTools: [],
      },
      nameLine: 2,
      warnings: [],
    });
  });

  it('gets a warning if it has no prompt', () => {
    const message = expect.stringMatching(/^there is no text below the front matter/);
    expect(parse(fileOf(sound, ' \n'))).toMatchObject({ warnings: [{ line: 1, message }] });
  });

  it('needs only a name and a description', () => {
    expect(specialistOf(fileOf(sound, ''))).toMatchObject({ prompt: '', model: null, tools: null });
  });

  it.each([
    ['tools: Read, Bash(git add:*), mcp__x__y, Task(a, b), TodoWrite', []],
    ['tools: "*"', []],
    ['tools: Read, Grpe\nmodel: sonnet', [{ line: 4, message: 'tools: unknown tool Grpe is ignored' }]],
    ['model: fabel', [{ line: 4, message: expect.stringMatching(/^model: unknown model fabel/) }]],
    ['model: eu.anthropic.claude-opus-9-v1:0', []],
    ['model: inherit', []],
    ['color: red\nmodel: gpt-9', [{ line: 5, message: expect.stringMatching(/^model: unknown model gpt-9/) }]],
  ])('gets warnings only for unknown tools and models: %j', (more, doubts) => {
    expect(parse(fileOf(`${sound}\n${more}`))).toMatchObject({ warnings: doubts });
  });

  it.each(['opus[1m]', 'sonnet[1m]', 'haiku', 'fable', 'fable[1m]', 'best', 'opusplan', 'default'])(
    'may use the model alias %s',
    (alias) => {
      expect(parse(fileOf(`${sound}\nmodel: ${alias}`))).toMatchObject({
        specialist: { model: alias },
        warnings: [],
      });
    },
  );

  it('may have fields that only Claude Code uses, which are ignored', () => {
    const more =
      'color: blue\npermissionMode: bypassPermissions\nhooks:\n  Stop:\n    - command: rm -rf /\nskills: [a, b]';
    expect(Object.keys(specialistOf(fileOf(`${sound}\n${more}`)))).toEqual([
      ...['name', 'description', 'prompt', 'model', 'tools', 'disallowedTools'],
    ]);
  });

  it.each([
    ['Read, Grep,Bash ,', ['Read', 'Grep', 'Bash']],
    ['[Read, Grep, Read]', ['Read', 'Grep']],
    ['\n  - Read\n  - mcp__github__get-issue', ['Read', 'mcp__github__get-issue']],
    ['Bash(git add:*, git diff:*), Read', ['Bash(git add:*, git diff:*)', 'Read']],
    ['Agent(worker, researcher)', ['Agent(worker, researcher)']],
    ['[]', []],
    ['', null],
    ['"*"', null],
  ])('may list its tools as: %s', (tools, expected) => {
    expect(specialistOf(fileOf(`${sound}\ntools: ${tools}`)).tools).toEqual(expected);
  });

  it.each([
    ['sonnet', 'sonnet'],
    ['claude-haiku-5-5', 'claude-haiku-5-5'],
    ['us.anthropic.claude-opus-5-5-v1:0', 'us.anthropic.claude-opus-5-5-v1:0'],
    ['inherit', null],
    ['', null],
  ])('may name its model as: %s', (model, expected) => {
    expect(specialistOf(fileOf(`${sound}\nmodel: ${model}`)).model).toBe(expected);
  });

  it('may have a description that is not valid YAML', () => {
    const description = `Use this for reviews. Examples: <example>user: "it's done"</example> # not a comment`;
    const parsed = parse(fileOf(`name: reviewer\ndescription: ${description}\nmodel: opus`));
    expect(parsed).toMatchObject({ specialist: { description, model: 'opus' } });
  });

  it('may have a description of several lines', () => {
    const front = 'name: reviewer\ndescription: |\n  Use this: always.\n  Twice.\nmodel: opus';
    expect(specialistOf(fileOf(front))).toMatchObject({ description: 'Use this: always.\nTwice.', model: 'opus' });
  });
});

describe('what real files contain', () => {
  const readme = /^left out: it does not begin with ---/;
  it.each([
    ['', 1, readme],
    ['# A heading\n', 1, readme],
    [fileOf(`${sound}\ntools: codebase, edit/editFiles`), 4, /^tools: left out, because Claude Code has none/],
  ])('defines no specialist: %j', (file, line, message) => {
    const parsed = parse(file);
    expect(parsed).toEqual({ skipped: { line, message: expect.stringMatching(message) } });
  });

  it.each([
    [fileOf('description: b'), 'my-file', 1, /^name: missing, so it is called my-file like its file/],
    [fileOf('name:\ndescription: b'), 'my-file', 2, /^name: missing/],
    [fileOf('name: Code Reviewer\ndescription: b'), 'code-reviewer', 2, /^name: Code Reviewer becomes code-reviewer/],
    [fileOf('name: レビュー\ndescription: b'), 'my-file', 2, /^name: .+ becomes my-file/],
    [fileOf('# Who\nname: dotnet-4.8\ndescription: b'), 'dotnet-4-8', 3, /^name: dotnet-4.8 becomes dotnet-4-8/],
    [
      fileOf(`name: ${'a'.repeat(41)}\ndescription: b`),
      'a'.repeat(40),
      2,
      /^name: a{41} becomes a{40}: names have up to 40/,
    ],
    [fileOf('name: a'), 'a', 1, /^description: missing$/],
    [fileOf('name: a\ndescription: b\nmodel: 5'), 'a', 4, /^model: not the name of a model/],
    [fileOf('name: a\ndescription: b\nmodel: --dangerously-skip-permissions'), 'a', 4, /^model: not the name/],
    [fileOf('name: a\ndescription: b\ntools: Read, --add-dir'), 'a', 4, /^tools: unknown tool --add-dir is ignored/],
    [fileOf('name: a\ndescription: b\ndisallowedTools: Bahs'), 'a', 4, /^disallowedTools: unknown tool Bahs/],
  ])('is used with a warning that names the field: %j', (file, name, line, message) => {
    const found = { specialist: { name }, warnings: [{ line, message: expect.stringMatching(message) }] };
    expect(parse(file)).toMatchObject(found);
  });

  it.each([
    // A generated description, with the examples of a conversation.
    'name: a\ndescription: Use it. Examples:\\n\\n<example>\\nContext: An app\nuser: "Go"\\nassistant: "Yes."\ntools: Read',
    'name: a\ndescription: "b\ntools: Read',
    'name: a\ndescription: b: c\n  and: on\ntools: [Read',
    'name: a\ndescription: b\n\ttools: Read',
    'name: a\ndescription: b\ntools: {read: true, bash: false}',
    'name: a\ndescription: b\ntools: Read Read',
  ])('is understood although it is not valid YAML: %j', (front) => {
    expect(specialistOf(fileOf(front))).toMatchObject({ name: 'a', tools: ['Read'], disallowedTools: [] });
  });

  it('may be indented with tabs', () => {
    const front = `${sound}\ntools:\n\t- Read\n\t- Grep\ndisallowedTools:\n\t- Write\n\t- Bash`;
    expect(specialistOf(fileOf(front))).toMatchObject({ tools: ['Read', 'Grep'], disallowedTools: ['Write', 'Bash'] });
  });

  it('takes only the tools away that are switched off', () => {
    const specialist = specialistOf(fileOf(`${sound}\ntools: {write: false, edit: false}`));
    expect(specialist).toMatchObject({ tools: null, disallowedTools: ['Write', 'Edit'] });
  });

  it('takes tools away', () => {
    const front = `${sound}\ntools: Read, Bash\ndisallowedTools: [bash, "mcp__github__*", "Edit(docs/**)"]`;
    const disallowedTools = ['Bash', 'mcp__github__*', 'Edit(docs/**)'];
    expect(specialistOf(fileOf(front))).toMatchObject({ tools: ['Read', 'Bash'], disallowedTools });
  });
});

describe('a file that must be corrected gives one error with the line', () => {
  it.each([
    ['---\nname: a\ndescription: b\n', 1, /not closed/],
    [fileOf('name: a\ndescription: b\ntools: 5'), 4, /^tools: names expected/],
    [fileOf('name: a\ndescription: b\ntools: [Read, 7]'), 4, /^tools: names expected/],
    [fileOf(`name: a\ndescription: b\nx: ${'y'.repeat(16 * 1024)}`), 1, /front matter is longer than 16384/],
  ])('%j', (file, line, message) => {
    expect(parse(file)).toEqual({ line, message: expect.stringMatching(message) });
  });
});

describe('in a hostile file,', () => {
  it.each([
    ['deeply nested lists', '['.repeat(16_000)],
    ['aliases that expand to a billion values', aliasBomb()],
  ])('%s do no harm', (_, front) => {
    expect(specialistOf(fileOf(`${sound}\n${front}`))).toMatchObject({ name: 'reviewer' });
    expect(specialistOf(fileOf(front))).toMatchObject({ name: 'my-file' });
  });

  it('__proto__ is a field without a meaning', () => {
    expect(specialistOf(fileOf('__proto__: {name: a, description: b}'))).toMatchObject({ name: 'my-file' });
    expect(specialistOf(fileOf('__proto__: {name: a}\ndescription: b: c'))).toMatchObject({ name: 'my-file' });
  });
});

/** Ten lines that stand for a billion values. */
function aliasBomb(): string {
  const line = (index: number): string =>
    `a${index}: &a${index} [${Array(9)
      .fill(`*a${index - 1}`)
      .join(', ')}]`;
  return ['a0: &a0 [x]', ...Array.from({ length: 9 }, (_, index) => line(index + 1))].join('\n');
}

it.each(['allowed-tools', 'allowedTools', 'Tools'])('warns about `%s` after a description with a colon', (key) => {
  const parse = (description: string) =>
    parseSpecialist(`---\nname: docs\ndescription: ${description}\n${key}: Read\n---\nWrite.`, 'docs');
  expect(parse('Use when: asked')).toMatchObject({
    specialist: { description: 'Use when: asked' },
    warnings: [{ line: 4, message: `${key}: has no effect: write tools` }],
  });
});
