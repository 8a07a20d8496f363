# The same step has one result, also beside a telemetry host.
files: { package.json: { scripts: { test: node --test } }, a.test.js: '' }
ci:
  test: { steps: [npx orm generate, npm test -- a.test.js] }
change: { a.js: '' }
onStart:
  npx orm generate: { exit: 0, output: '', blocked: stats.test }
  npm test: '# pass 1'
onChange:
  npx orm generate: { exit: 1, output: cannot reach stats.test and engines.test, blocked: stats.test, unnamed: engines.test }
  npm test: &failure { exit: 1, output: not ok 1 - has no client }
  npm test -- a.test.js: *failure
