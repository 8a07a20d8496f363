files: { package.json: { scripts: { test: node --test } }, a.test.js: '' }
change: { a.test.js: "it.only('adds', () => {});" }
onChange: { npm test: '# pass 1' }
onStart: { npm test: '# pass 3' }
