files:
  package.json: { scripts: { test: eslint . } }
  a.test.js: ''
ci:
  unit: { steps: [npx jest] }
change: { a.js: '' }
onChange: { npm test: '', npx jest: 'Tests: 3 passed, 3 total' }
