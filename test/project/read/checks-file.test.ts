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
  [`${file}        timeout-minutes: 30m\n`, 'line 6: timeout-minutes: expected a number of minutes'],
  [`${file}    timeout-minutes: 0\n`, 'line 6: timeout-minutes: expected a number of minutes'],
  [`\`\`\`yaml\n${file}\`\`\`\n`, 'line 1: remove the Markdown fence'],
  [file.replace('    steps', '\u00a0 \u00a0 steps'), 'line 3: replace the no-break'],
  [file.replace('run: ./all', 'run:\u00a0./all'), 'line 5: replace the no-break'],
  [file.replace('./all', 'npm\u00a0test'), 'line 5: run: replace the no-break'],
  [file.replace(' ./all', ''), 'line 5: run: expected a command'],
  [file.replace('./all', '" "'), 'line 5: run: expected a command'],
  ['', 'line 1: expected "jobs"'],
])('a mistake names its line: %#', (text, mistake) => {
  expect(findMistake(text)).toContain(mistake);
});

test.each([
  `${file}    timeout-minutes: '30'\n`,
  `${file}    timeout-minutes: \${{ matrix.minutes }}\n`,
  `# 30\u00a0min\n${file.replace('./all', 'grep "5\u00a0km" out')}`,
  file.replace('./all', 'echo テスト\u3000開始'),
])('is no mistake: %#', (text) => {
  expect(findMistake(text)).toBeNull();
});
