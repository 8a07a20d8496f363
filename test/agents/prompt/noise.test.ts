/** A prompt has only what helps its agent. */
import { expect, test } from 'vitest';
import { mayChangePages } from '../../../src/agents/prompt/screenshot.ts';
import { withoutComments } from '../../../src/ecosystems/script.ts';

test.each([
  ['# Lint first\nnpm run lint # all files\n  # and then\nnpm test', 'npm run lint\nnpm test'],
  ['for f in *; do\n  # each\n  lint $f\ndone', 'for f in *; do\n  lint $f\ndone'],
  ['echo "a # b" $#', null],
  ['python <<END\n# not of the shell\nEND', null],
])('the comments of %j are left out, and no other text', (script, expected) => {
  expect(withoutComments(script)).toBe(expected ?? script);
});

test.each([
  ['general', 'src/sum.ts', false],
  ['general', 'test/render.test.tsx', false],
  ['general', 'src/App.vue', true],
  ['backend', 'templates/cart.html', true],
  ['frontend', 'README.md', true],
])('the specialist %s in a repository with %s may need screenshots: %s', (name, path, expected) => {
  expect(mayChangePages({ name }, [{ path }])).toBe(expected);
});
