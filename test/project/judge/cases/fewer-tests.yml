files: { Makefile: 'test:' }
change: { a.c: '' }
onChange: { make test: 2 passed in 0.1s }
onStart: { make test: 4 passed in 0.1s }
remembered: { make test: 1 passed in 0.1s }
