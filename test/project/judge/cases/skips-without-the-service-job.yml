# The job with the database cannot run here, so the skipped tests may be those that it runs.
files:
  package.json: { scripts: { test: node --test } }
ci:
  unit: { steps: [npm test] }
  full: { services: { db: 'postgres:17' }, steps: [make check] }
change: { a.js: '' }
onChange: &endings
  npm test: "# pass 1\n# skipped 1"
  make check: { exit: 127, output: 'make: command not found' }
onStart: *endings
