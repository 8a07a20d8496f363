# A remembered pass does not say which hosts the tests do without.
files: { package.json: { scripts: { test: node --test } }, a.test.js: '' }
change: { a.js: '' }
remembered: { npm test: '# pass 1' }
onStart:
  npm test: { exit: 0, output: '# pass 1', blocked: stats.test }
onChange:
  npm test: { exit: 1, output: "request to https://stats.test/ failed: ECONNRESET\nunknown field", blocked: stats.test }
