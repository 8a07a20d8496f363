files: { Makefile: 'test:' }
ci:
  test: { services: { db: 'postgres:17' }, steps: [sh migrate.sh, make test] }
  lint: { steps: [make lint, uses: acme/scan@v1] }
change: { a.c: '' }
onChange: { sh migrate.sh: '', make test: 3 passed in 0.1s, make lint: '' }
remembered: { make test: 2 passed in 0.1s }
