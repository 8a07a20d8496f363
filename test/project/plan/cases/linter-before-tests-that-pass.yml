# The retry ends after the linter.
files:
  package.json: { scripts: { test: vitest, build: vite build, lint: eslint . } }
  a.test.js: ''
ci:
  ci: { steps: [npm run lint, npm test] }
change: { a.js: '' }
onStart:
  npm test: Tests 5 passed (5)
remembered:
  npm test: Tests 5 passed (5)
onChange:
  npm run lint: { exit: 1, output: 'a.js:1:1: error: unknown type' }
