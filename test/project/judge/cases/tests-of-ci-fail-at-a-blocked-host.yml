# Only CI knows the test command. Tests that ran and failed still need a person.
files: { run.sh: '' }
ci:
  test: { steps: [sh run-tests.sh] }
change: { a.c: '' }
onChange:
  sh run-tests.sh: &failure { exit: 1, output: "not ok 2 - net\n# pass 1\n# fail 1", blocked: api.test }
onStart:
  sh run-tests.sh: *failure
