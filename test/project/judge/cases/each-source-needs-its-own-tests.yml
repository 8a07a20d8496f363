files:
  package.json: { scripts: { test: node --test } }
change: { a.js: '', count.rb: '' }
onChange: { npm test: '# pass 1' }
