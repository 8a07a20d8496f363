# It has run on both commits, and its row says so.
files:
  package.json: { scripts: { test: vitest, build: vite build, lint: eslint . } }
  a.test.js: ''
ci:
  ci: { steps: [npm test, npm run lint] }
change: { a.js: '' }
onStart:
  npm test: Tests 5 passed (5)
  npm run lint: { exit: 1, output: too many warnings }
remembered:
  npm test: Tests 5 passed (5)
