# It passes without the tests, but CI would fail. So that retry proves nothing.
files:
  package.json: { scripts: { test: vitest, build: vite build, lint: eslint . } }
  a.test.js: ''
ci:
  ci: { steps: [npm test, npm run lint] }
change: { a.js: '' }
onStart:
  npm test: Tests 5 passed (5)
remembered:
  npm test: Tests 5 passed (5)
onChange:
  npm run lint: { exit: 1, output: 'a.js:1:1: error: unknown type' }
withoutTests:
  npm run lint: ''
