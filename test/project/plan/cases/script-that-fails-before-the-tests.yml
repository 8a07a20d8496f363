# A linter that fails on both commits hides no broken test.
files:
  package.json: { scripts: { test: jest, verify: eslint . && npm test } }
  a.test.js: ''
ci:
  ci: { steps: [npm run verify] }
change: { a.js: '' }
onStart:
  npm run verify: &red { exit: 1, output: 'a.js:1:1: error: no semicolon' }
  npm test: 'Tests: 5 passed, 5 total'
onChange:
  npm run verify: *red
  npm test: { exit: 1, output: "● adds\nTests: 1 failed, 4 passed, 5 total" }
