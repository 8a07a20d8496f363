# The generator passes without that host on the base commit.
files: { package.json: { scripts: { test: node --test } }, a.test.js: '' }
ci: { test: { steps: [npx orm generate, npm test] } }
change: { a.js: '' }
onStart:
  npx orm generate: { exit: 0, output: cannot reach stats.test, blocked: stats.test }
  npm test: '# pass 1'
onChange:
  npx orm generate: { exit: 1, output: "cannot reach stats.test\nunknown field", blocked: stats.test }
  npm test: { exit: 1, output: not ok 1 - has no client }
