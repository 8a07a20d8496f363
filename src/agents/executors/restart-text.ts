/** Ends the first message of a conversation that replaces a rejected one. */
export const restartText =
  'You have worked on this before, in a conversation that cannot be continued. What you had done is in the current folder: look at it with `git status`, `git diff` and `git log`, and go on from there.';
