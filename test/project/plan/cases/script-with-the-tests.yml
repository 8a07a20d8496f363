# The own command runs on neither commit.
files:
  package.json: { scripts: { test: jest, verify: eslint . && npm test } }
  a.test.js: ''
ci:
  ci: { steps: [npm run verify] }
change: { a.js: '' }
onStart:
  npm run verify: 'Tests: 5 passed, 5 total'
