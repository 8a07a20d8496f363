# The retry has not run the linter, so the linter's first failure stands.
files:
  package.json: '{"scripts": {"test": "vitest run", "lint": "eslint ."}}'
  a.test.js: ''
change: { a.js: '' }
onStart:
  npm test: Tests  5 passed (5)
onChange:
  npm test: Tests  5 passed (5)
  npm run lint: { exit: 1, output: 'a.js:1:1: error: x is not defined' }
onRetry:
  npm run lint: { install: npm ci, exit: 1, output: "npm error code E503\nnpm error 503 Service Unavailable - GET https://registry.test/a" }
