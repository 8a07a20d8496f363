files: { Makefile: 'test:' }
ci:
  test: { services: { es: 'elasticsearch:8' }, steps: [make test] }
change: { a.c: '' }
onChange: { make test: '2 passed, 1 skipped in 0.1s' }
