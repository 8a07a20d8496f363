# With its override, its variables and what its services depend on. The first files run by their names in the container.
files:
  Makefile: 'test:'
  .env.example: "\uFEFFSECRET=\"it is\"\r\nOWNER=ann\r\nNAME=${OWNER}_shop\r\nPLAIN='${OWNER}'\r\n"
  compose.yml:
    services:
      db:
        image: postgres:${V:-16}
        command: postgres -c max_connections=7
        environment:
          POSTGRES_PASSWORD: $SECRET$$
          POSTGRES_USER: ${A:-${B:-app}}
          POSTGRES_DB: ${NAME}
          OTHER: $PLAIN
        depends_on: { cache: {} }
        volumes: ['./sql/:/docker-entrypoint-initdb.d:ro', './seed.sql:/docker-entrypoint-initdb.d/9.sql']
      cache: { image: redis, ports: [{ published: 6380, target: 6379 }] }
      web: { build: . }
  compose.override.yml: { services: { db: { ports: ['127.0.0.1:5433:5432'] } } }
ci:
  ci:
    steps:
      - docker compose up -d --wait db
      - until docker compose exec db pg_isready; do sleep 1; done
      - make test
      - docker compose down
change: { a.c: '' }
