# The build may need what the test script has generated.
files:
  package.json: { scripts: { pretest: orm generate, test: vitest, build: vite build } }
  a.test.js: ''
ci:
  ci: { steps: [npm test, npm run build] }
change: { a.js: '' }
onStart:
  npm test: Tests 5 passed (5)
  npm run build: { exit: 1, output: 'old.js:1:1: error: unknown name' }
remembered:
  npm test: Tests 5 passed (5)
