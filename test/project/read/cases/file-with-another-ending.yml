files:
  Makefile: 'test:'
  .peer/checks.yaml: { jobs: { test: { steps: [run: ./prepare, run: make test] } } }
change: { a.c: '' }
