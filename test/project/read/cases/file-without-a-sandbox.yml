files:
  Makefile: 'test:'
  .peer/checks.yml: { jobs: { test: { steps: [run: ./prepare, run: make test] } } }
change: { a.c: '' }
pc: { isConfined: false }
