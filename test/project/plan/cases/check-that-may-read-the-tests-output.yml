# Any other check than a build or a linter keeps the tests before it.
files:
  package.json: { scripts: { test: vitest, build: vite build, lint: eslint . } }
  a.test.js: ''
ci:
  ci: { steps: [npm test, ./check-report] }
change: { a.js: '' }
onStart:
  npm test: Tests 5 passed (5)
remembered:
  npm test: Tests 5 passed (5)
onChange:
  ./check-report: { exit: 1, output: 'a.js:1:1: error: unknown type' }
