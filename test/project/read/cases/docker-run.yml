files: { Makefile: 'test:' }
ci:
  ci:
    steps:
      - docker run --rm -d --name db -e MYSQL_DATABASE=shop -p 3307:3306 mysql:8.4 --sql-mode=ANSI
      - docker run -d --net host redis:7
      - make test
change: { a.c: '' }
