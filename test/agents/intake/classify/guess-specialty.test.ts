import { expect, test } from 'vitest';
import { guessSpecialty } from '../../../../src/agents/intake/classify/guess-specialty.ts';

test.each(['them', 'suit', 'dome', 'rail', 'stage', 'sid', 'flak', 'taped'])('"%s" is no keyword', (word) => {
  expect(guessSpecialty(word, '')).toBeNull();
});

test.each([
  ['themes', 'frontend'],
  ['theming', 'frontend'],
  ['dragged', 'frontend'],
  ['checkboxes', 'frontend'],
  ['slow queries', 'backend'],
  ['deploying', 'devops'],
])('"%s" is a form of a %s keyword', (words, specialty) => {
  expect(guessSpecialty(words, '')?.specialty).toBe(specialty);
});
