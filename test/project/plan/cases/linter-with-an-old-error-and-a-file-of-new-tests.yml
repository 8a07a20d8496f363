# Without the tests it has only the base commit's error, but CI would show a new one. So that retry proves nothing.
files:
  package.json: { scripts: { test: vitest, build: vite build, lint: eslint . } }
  a.test.js: ''
ci:
  ci: { steps: [npm test, npm run lint] }
change: { a.js: '' }
onStart:
  npm test: Tests 5 passed (5)
  npm run lint: { exit: 1, output: 'old.js:1:1: error: unused name' }
remembered:
  npm test: Tests 5 passed (5)
onChange:
  npm run lint: { exit: 1, output: "old.js:1:1: error: unused name\ngenerated.js:1:1: error: unknown type" }
withoutTests:
  npm run lint: { exit: 1, output: 'old.js:1:1: error: unused name' }
