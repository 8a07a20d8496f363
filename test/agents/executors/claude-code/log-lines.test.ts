import { expect, test } from 'vitest';
import { formatInputDetails } from '../../../../src/agents/executors/claude-code/output/tool-uses.ts';
import { formatResultLines } from '../../../../src/agents/executors/cli/output.ts';

test('an edit is logged as its changed lines', () => {
  const edit = {
    file_path: 'a.ts',
    old_string: 'if (a) {\n  helo();\n}',
    new_string: 'if (a) {\n  hello();\n  bye();\n}',
  };
  expect(formatInputDetails(edit)).toEqual(['  -   helo();', '  +   hello();', '  +   bye();']);
});

test('the details of a command have every line after its first', () => {
  expect(formatInputDetails({ command: 'cd web\nnpm ci\nnpm test' })).toEqual(['  | npm ci', '  | npm test']);
});

test('what is cut is counted', () => {
  expect(formatInputDetails({ file_path: 'a.ts', content: 'line\n'.repeat(100) }).at(-1)).toBe('  (60 more lines)');
  expect(formatResultLines(`${'x'.repeat(3_000)}\n`.repeat(5)).slice(1)).toEqual([
    expect.stringMatching(/…$/),
    '  (3 more lines)',
  ]);
});
