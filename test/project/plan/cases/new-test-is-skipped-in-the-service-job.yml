# The job with a database skips the new test too.
files:
  package.json: { scripts: { test: node --test } }
  a.test.js: ''
ci:
  unit: { steps: [npm test] }
  full: { services: { db: 'postgres:17' }, steps: [npm run ci] }
change: { a.js: '', b.test.js: new }
onStart:
  npm test: "# pass 1\n# skipped 1"
  npm run ci: "# pass 2\n# skipped 0"
onChange:
  npm test: "# pass 1\n# skipped 2"
  npm run ci: "# pass 2\n# skipped 1"
