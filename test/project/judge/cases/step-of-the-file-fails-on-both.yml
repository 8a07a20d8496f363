files:
  .peer/checks.yml: { jobs: { test: { steps: [run: make types, run: make test] } } }
change: { a.c: '' }
onChange: &endings
  make types: { exit: 2, output: 'b.c:1: error: old' }
  make test: 2 passed in 0.1s
onStart: *endings
