# The tests have run, so the cause of the failure makes no difference.
files: { Makefile: 'test:' }
change: { a.c: '' }
onChange:
  make test: &failure
    exit: 1
    output: |
      E   ConnectError: api.test is blocked
      FAILED a.py::test_rates - ConnectError
      FAILED a.py::test_taxes - ConnectError
      2 failed, 18 passed in 0.1s
    blocked: api.test
onStart:
  make test: *failure
