# It replaces CI and the own command. Each step of its job `test` must pass.
files:
  Makefile: 'test:'
  .peer/checks.yml: "\uFEFFjobs:\r\n  test:\r\n    steps:\r\n      - run: ./prepare\r\n      - run: sudo true\r\n      - { run: ./optional, continue-on-error: true }\r\n      - run: ./all\r\n  lint:\r\n    steps: [run: ./lint]\r\n"
ci:
  ci: { services: { db: 'postgres:17' }, steps: [make test] }
change: { a.c: '' }
