# A blocked host is a fact beside it, and nothing is called the cause.
files: { Makefile: 'test:' }
ci:
  test: { services: { db: 'postgres:17' }, steps: [make migrateup, make test] }
change: { a.c: '' }
onChange: &endings
  make migrateup: { exit: 2, output: 'make: migrate: No such file or directory' }
  make test: { exit: 2, output: "--- FAIL: TestMail (0.00s)\nFAIL\tbank\t0.1s", blocked: smtp.test }
onStart: *endings
