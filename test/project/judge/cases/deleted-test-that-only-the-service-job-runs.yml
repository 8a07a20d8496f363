files:
  package.json: { scripts: { test: node --test } }
ci:
  unit: { steps: [npm test] }
  full: { services: { db: 'postgres:17' }, steps: [npm run ci] }
change: { a.js: '' }
onChange:
  npm test: "# pass 1\n# skipped 1"
  npm run ci: "# pass 2\n# skipped 0"
onStart:
  npm test: "# pass 1\n# skipped 3"
