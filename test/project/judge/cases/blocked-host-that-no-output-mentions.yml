# It may be telemetry, so it is named and excuses nothing.
files: { package.json: { scripts: { test: node --test } }, a.test.js: '', b.test.js: '' }
change: { a.js: '' }
onChange:
  npm test: { exit: 1, output: fetch failed, unnamed: stats.test }
