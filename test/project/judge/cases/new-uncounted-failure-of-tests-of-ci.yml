# Only CI knows the test command, and it prints no count.
files: { run.sh: '' }
ci:
  test: { steps: [sh run-tests.sh] }
change: { a.c: '' }
onChange:
  sh run-tests.sh: { exit: 1, output: "FAIL net\nFAIL add" }
onStart:
  sh run-tests.sh: { exit: 1, output: FAIL net }
