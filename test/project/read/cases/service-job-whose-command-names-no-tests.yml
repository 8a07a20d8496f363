# It must pass if tests are skipped.
files:
  package.json: { scripts: { test: node --test, ci: node --test } }
ci:
  unit: { steps: [npm test] }
  full:
    services: { db: 'postgres:17' }
    steps: [{ run: npm run ci, env: { URL: '${{ secrets.URL }}' } }]
change: { a.js: '' }
