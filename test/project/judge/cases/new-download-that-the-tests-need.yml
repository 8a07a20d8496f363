# The change is neither blamed nor verified.
files: { package.json: { scripts: { test: node --test } }, a.test.js: '', b.test.js: '' }
ci: { test: { steps: [npx orm generate, npm test] } }
change: { a.js: '' }
onChange:
  npx orm generate: { exit: 1, output: cannot reach engines.test, blocked: engines.test }
  npm test: { exit: 1, output: not ok 1 - has no client }
