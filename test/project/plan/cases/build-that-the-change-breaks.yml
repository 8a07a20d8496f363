# Neither the comparison nor the retry runs the tests.
files:
  package.json: { scripts: { test: vitest, build: vite build, lint: eslint . } }
  a.test.js: ''
ci:
  ci: { steps: [npm test, npm run build] }
change: { a.js: '' }
onStart:
  npm test: Tests 5 passed (5)
remembered:
  npm test: Tests 5 passed (5)
onChange:
  npm run build: { exit: 1, output: 'a.js:1:1: error: unknown type' }
