/** For a verified change whose new tests also pass without it. No line starts with a marker. */
export const proofPrompt = [
  'Your change passes its checks. But your new tests also pass on the old code, with only your test files copied onto it. So they would not notice if your change were undone.',
  'If the task fixes a bug or changes behaviour, make a test fail on the old code and pass on the new, and commit it. If that shows that your change does not solve the task, correct the change too.',
  'If the behaviour is meant to stay the same, as in a refactoring, changing nothing is right. The same holds if no test can show the difference.',
  'Reviewers get your earlier message too, so say only what you have changed, or why you have changed nothing. If you have written the description of the pull request, say it there too.',
  '',
].join('\n\n');
