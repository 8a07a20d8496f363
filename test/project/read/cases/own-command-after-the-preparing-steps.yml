# Installs, linters and what follows the tests prepare nothing. A step runs whole or not at all.
files: { Makefile: 'test:', package.json: {}, package-lock.json: {} }
ci:
  ci:
    services: { db: { image: 'postgres:17', ports: ['5433:5432'] } }
    steps:
      - npm ci
      - npm run lint
      - "sudo apt-get install gettext\ncp a b"
      - npm run migrate
      - sh scripts/integration-tests.sh
change: { a.c: '' }
