files: { Makefile: 'test:' }
ci:
  ci:
    services: { db: { image: 'postgres:17', ports: ['5433:5432'] } }
    steps:
      - run: make test
        env:
          PORT: ${{ job.services.db.ports[5432] }}
          NAME: ${{ github.repository }} ${{ github.event.repository.default_branch }}
          KEY: ${{ secrets.KEY }}
change: { a.c: '' }
