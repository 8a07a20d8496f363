# Its linter passes, but the job is red in CI.
files: { Makefile: 'test:' }
ci:
  main: { steps: [make lint, make test] }
change: { a.c: '' }
onChange:
  make lint: ''
  make test: { exit: 2, output: "FAILED test_a.py::test_sum\n1 failed, 1 passed in 0.1s" }
