# Only the job `test` runs. The project's own linter takes the place of the other jobs.
files:
  Makefile: "test:\nlint:"
  .peer/checks.yml: { jobs: { test: { steps: [run: make test-unit] }, lint: { steps: [run: make lint-all] } } }
change: { a.c: '' }
pc: { isConfined: false }
