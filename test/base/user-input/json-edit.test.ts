import * as fc from 'fast-check';
import { visit } from 'jsonc-parser';
import { describe, expect, it } from 'vitest';
import { parseJsonc } from '../../../src/base/user-input/json.ts';
import { editJson } from '../../../src/base/user-input/json-edit.ts';

describe('a new entry', () => {
  it.each([
    ['{}', '{\n  "b": 2\n}'],
    ['{ "a": 1 }', '{ "a": 1, "b": 2 }'],
    ['{\n\t"a": 1 // one\n}\n', '{\n\t"a": 1, // one\n\t"b": 2\n}\n'],
    ['{\r\n    "a": 1,\r\n}\r\n', '{\r\n    "a": 1,\r\n    "b": 2,\r\n}\r\n'],
    ['{\n  // nothing yet\n}', '{\n  // nothing yet\n  "b": 2\n}'],
    ['{ "a": "x, }" /* , */ }', '{ "a": "x, }", /* , */ "b": 2 }'],
  ])('follows the layout of %j', (text, expected) => {
    expect(editJson(text, ['b'], 2)).toBe(expected);
  });

  it('goes into an object or a list that exists, and creates one that does not', () => {
    const text = '{\n  "hosts": [\n    "a", // the registry\n    "b"\n  ],\n  "verify": null\n}';
    expect(editJson(editJson(text, ['hosts', 2], 'c'), ['verify', 'acme/app'], 'make')).toBe(
      '{\n  "hosts": [\n    "a", // the registry\n    "b",\n    "c"\n  ],\n  "verify": { "acme/app": "make" }\n}',
    );
  });
});

describe('a removed or replaced value', () => {
  it.each([
    ['{\n  "a": 1,\n  "b": 2\n}', '{\n  "a": 1\n}'],
    ['{\n  "b": 2,\n  "a": 1\n}', '{\n  "a": 1\n}'],
    ['{ "b": 2, "a": 1 }', '{ "a": 1 }'],
    ['{\n  // why\n  "b": 2, // two cores\n  "a": 1\n}', '{\n  // why\n  // two cores\n  "a": 1\n}'],
    ['{\n  "b": [\n    1 // inner\n  ]\n}', '{\n  // inner\n}'],
  ])('leaves the rest of %j as it is', (text, expected) => {
    expect(editJson(text, ['b'], undefined)).toBe(expected);
  });

  it('keeps the comments that stood inside it', () => {
    expect(editJson('{\n  "b": [1 /* old */], // list\n}', ['b'], [2])).toBe('{\n  /* old */\n  "b": [2], // list\n}');
  });
});

function listComments(text: string): readonly string[] {
  const comments: string[] = [];
  visit(text, { onComment: (offset, length) => void comments.push(text.slice(offset, offset + length)) });
  return comments;
}

it('changes one value and loses no comment, in any layout', async () => {
  const layouts = fc.record({
    gap: fc.constantFrom(' ', '\n  ', '\r\n\t', ' // a, "b": }\n  ', '\n  /* , */ ', '\r\n  // "x"\r\n  '),
    hasTrailingComma: fc.boolean(),
    start: fc.constantFrom('', '// mine\n'),
  });
  const keys = fc.constantFrom('a', 'b', 'c', 'd/e');
  const values = fc.oneof(fc.nat(), fc.string(), fc.array(fc.constantFrom('//', '#', ','), { maxLength: 3 }));
  const edits = fc.array(fc.tuple(keys, fc.option(values, { nil: undefined })), { minLength: 1, maxLength: 5 });
  await fc.assert(
    fc.property(layouts, fc.dictionary(keys, values, { noNullPrototype: true }), edits, (layout, data, steps) => {
      const { gap, hasTrailingComma, start } = layout;
      const entries = Object.entries(data).map(([key, value]) => `${gap}"${key}": ${JSON.stringify(value)}`);
      const text = `${start}{${entries.join(',')}${hasTrailingComma && entries.length > 0 ? ',' : ''}${gap}}`;
      const edited = steps.reduce((current, [key, value]) => editJson(current, [key], value), text);
      const expected = Object.entries({ ...data, ...Object.fromEntries(steps) }).filter(([, one]) => one !== undefined);
      expect(parseJsonc(edited)).toEqual({ value: Object.fromEntries(expected), lineOf: expect.any(Function) });
      expect(listComments(edited)).toEqual(listComments(text));
    }),
    { numRuns: 150 },
  );
});
