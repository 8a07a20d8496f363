files: { package.json: { scripts: { test: node --test } }, a.test.js: '' }
change: { a.js: '' }
onChange: { npm test: "# pass 1\n# skipped 2" }
onStart: { npm test: '# pass 3' }
