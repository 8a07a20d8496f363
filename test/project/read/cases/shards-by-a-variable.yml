# The whole command gets the variable that names the database, and none that may select a shard.
files: { Makefile: 'test:' }
ci:
  ci:
    strategy: { matrix: { db: [sqlite, postgres], part: [1, 2] } }
    services: { db: 'postgres:17' }
    env: { DB: '${{ matrix.db }}', PART: '${{ matrix.part }}', MODE: ci }
    steps: [make test]
change: { a.c: '' }
