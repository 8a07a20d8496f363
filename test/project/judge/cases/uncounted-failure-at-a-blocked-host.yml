# Tests may have run and failed, so the row does not say "not run".
files: { Makefile: 'test:' }
change: { a.c: '' }
onChange:
  make test: &failure { exit: 1, output: 'cannot reach api.test', blocked: api.test }
onStart:
  make test: *failure
