# Tests that have not started are not weakened.
files: { package.json: { scripts: { test: node --test } }, a.test.js: '' }
change: { a.js: '' }
onStart: { npm test: '# pass 1' }
onChange:
  npm test: { install: npm ci, exit: 1, output: cannot reach engines.test, blocked: engines.test }
