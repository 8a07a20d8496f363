export const followOption = [
  '--follow',
  "show the task's progress, and wait until the task ends (see the exit codes below)",
] as const;

/** Explains the exit codes of a command that waits for a task. `example` is such a command, without `--json`. */
export const exitCodeHelp = (example: string): string =>
  `When the command waits for the task, exit code 0 means that the task has a
result, even if its checks fail. Exit code 1 means that the task failed or needs
your answer, and 3 means that the task was cancelled. To test in a script
whether the result is verified, read the last line of the JSON output:
  ${example} --json | tail -n 1 | jq -e .result.verified`;
