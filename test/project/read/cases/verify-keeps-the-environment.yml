# The user's command replaces the tests and the other jobs.
files: { Makefile: 'test:' }
ci:
  ci: { services: { db: 'postgres:17' }, env: { URL: db }, steps: [sh migrate.sh, make test] }
  lint: { steps: [make lint] }
change: { a.c: '' }
pc: { settings: { setup: null, verify: make quick, lend: {} } }
