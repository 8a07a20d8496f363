# The warm checkout has built `a.c`, so only the run with the change prints that name.
files: { Makefile: 'test:' }
ci:
  clang: { steps: [make check CC=clang] }
change: { a.c: '' }
onChange:
  make test: 2 passed in 0.1s
  make check CC=clang:
    exit: 2
    output: |
      clang -c -o a.o a.c
      make: clang: No such file or directory
      make: *** [Makefile:35: a.o] Error 127
onStart:
  make check CC=clang:
    exit: 2
    output: |
      clang -c -o check.o check.c
      make: clang: No such file or directory
      make: *** [Makefile:35: check.o] Error 127
