# They are shown as they are, and not as left to CI.
files: { Makefile: 'test:' }
ci:
  network: { steps: [make network-tests] }
change: { a.c: '' }
onChange:
  make test: 2 passed in 0.1s
  make network-tests: &failure { exit: 1, output: "FAILED a.py::test_a\n1 failed, 4 passed in 0.1s", blocked: api.test }
onStart:
  make network-tests: *failure
