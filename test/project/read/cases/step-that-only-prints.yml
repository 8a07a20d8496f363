# It cannot fail, so it is no check. A job with nothing else does not run.
files: { Makefile: 'test:' }
ci:
  greeting: { steps: [echo Hello] }
  lint: { steps: [echo Start, shellcheck a.sh, echo Done] }
change: { a.c: '' }
