# It cannot stand for the own command, and neither can one that may be skipped.
files: { Makefile: 'test:' }
ci:
  ci: { steps: [make test | tee log] }
  filtered:
    steps:
      - { id: c, run: ./changed }
      - { if: steps.c.outputs.src, run: make test }
change: { a.c: '' }
