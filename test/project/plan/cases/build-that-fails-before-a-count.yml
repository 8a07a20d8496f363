# The comparison also counts the tests, which saves a working copy.
files:
  package.json: { scripts: { test: vitest, build: vite build, lint: eslint . } }
  a.test.js: ''
ci:
  ci: { steps: [npm test, npm run build] }
change: { a.js: '' }
onStart:
  npm test: Tests 5 passed (5)
  npm run build: { exit: 1, output: 'old.js:1:1: error: unknown name' }
