# A person may accept it.
files: { package.json: { scripts: { test: node --test } }, a.test.js: '', b.test.js: '' }
change: { a.js: '', a.test.js: fewer }
onChange: { npm test: '# pass 3' }
onStart: { npm test: '# pass 5' }
