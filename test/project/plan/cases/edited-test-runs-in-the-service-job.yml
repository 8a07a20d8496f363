# The test command skips the edited test, and the job with a database runs it.
files:
  package.json: { scripts: { test: node --test, 'test:db': node --env-file=db.env --test } }
  a.test.js: ''
ci:
  unit: { steps: [npm test] }
  full: { services: { db: 'postgres:17' }, steps: ['npm run test:db'] }
change: { a.js: '', a.test.js: new }
onStart:
  npm test: "# pass 1\n# skipped 1"
  npm run test:db: "# pass 2\n# skipped 0"
narrowOnChange:
  npm test: "# pass 0\n# skipped 1"
  npm run test:db: "# pass 1\n# skipped 0"
