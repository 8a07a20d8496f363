# Only the build is compared. With `CI=true`, `--run` changes nothing.
files:
  package.json: { scripts: { test: vitest, build: vite build, lint: eslint . } }
  a.test.js: ''
ci:
  ci: { steps: [npm test -- --run, npm run build] }
change: { a.js: '' }
onStart:
  npm test: Tests 5 passed (5)
  npm run build: { exit: 1, output: 'old.js:1:1: error: unknown name' }
remembered:
  npm test: Tests 5 passed (5)
