# It fails after the tests on both commits, which the first comparison could not show.
files:
  package.json: { scripts: { test: vitest, build: vite build, lint: eslint . } }
  a.test.js: ''
ci:
  ci: { steps: [npm test, npm run lint] }
change: { a.js: '' }
onStart:
  npm test: Tests 5 passed (5)
  npm run lint: { exit: 1, output: 'old.js:1:1: error: unknown name' }
remembered:
  npm test: Tests 5 passed (5)
withoutTests:
  npm run lint: ''
