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

test.each([
  ['Customers are charged twice', '', 'backend'],
  ['Deleting an account leaves its orders behind', '', 'backend'],
  ['The totals overlap', '### Deployment\n\nDocker\n\n- [x] I have tried the nightly build', 'frontend'],
  ['Add a test for refunds', '', 'testing'],
  ['The help is missing', '![image](a.png) <img alt="screen shot" src="b.png">', undefined],
])('the symptom "%s" counts, and the form around it does not', (title, text, specialty) => {
  expect(guessSpecialty(title, text)?.specialty).toBe(specialty);
});
