files: { Makefile: 'test:' }
ci:
  lint: { steps: [make lint] }
change: { a.c: '' }
onChange:
  make test: 2 passed in 0.1s
  make lint: { exit: 2, output: "a.c:1: error: new\nb.c:1: error: old" }
onStart:
  make lint: { exit: 2, output: 'b.c:1: error: old' }
