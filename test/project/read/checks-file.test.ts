import { expect, test } from 'vitest';
import { findMistake } from '../../../src/project/read/workflows/checks-file.ts';

const file = 'jobs:\n  test:\n    steps:\n      - run: ./prepare\n      - run: ./all\n';

test.each([
  [file.replace('steps', 'step'), 'line 3: unknown key "step"'],
  [file.replace('- run: ./all', '- ./all'), 'line 5: steps: expected "run" or "uses"'],
  [file.replace('test:', 'tests:'), 'line 1: test: expected a job with "steps"'],
  [`${file}    services:\n      db:\n        ports: [5432]\n`, 'line 7: image: expected an image'],
  [`${file}    env:\n      - A=b\n`, 'line 6: env: expected lines of'],
  [file.replace('    steps', '\tsteps'), 'line 3: Tabs'],
  ['', 'line 1: expected "jobs"'],
])('a mistake names its line: %#', (text, mistake) => {
  expect(findMistake(text)).toContain(mistake);
});
