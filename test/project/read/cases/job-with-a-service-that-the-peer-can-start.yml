# It gives the environment. A browser job belongs to no project.
files: { Makefile: 'test:' }
ci:
  search: { services: { es: 'elasticsearch:8' }, steps: [make test] }
  unit: { steps: [make test] }
  ui: { services: { db: 'postgres:17' }, steps: [npx playwright test] }
  integration: { services: { db: 'postgres:17' }, steps: [make test] }
change: { a.c: '' }
