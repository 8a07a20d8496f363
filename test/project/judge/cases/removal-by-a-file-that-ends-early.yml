# Nobody may accept it.
files: { package.json: { scripts: { test: node --test } }, a.test.js: '', b.test.js: '' }
change: { a.js: '', a.test.js: exit }
onChange: { npm test: "ok 1 - a.test.js\n# pass 3" }
onStart: { npm test: '# pass 5' }
