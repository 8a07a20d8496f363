# Passing tests must not verify a change whose preparation step has started to fail.
files: { package.json: { scripts: { test: node --test } }, a.test.js: '', b.test.js: '' }
ci: { test: { steps: [npx orm generate, npm test] } }
change: { a.js: '' }
onChange:
  npx orm generate: { exit: 1, output: cannot reach engines.test, blocked: engines.test }
  npm test: '# pass 2'
