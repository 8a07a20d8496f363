files:
  .peer/checks.yml: { jobs: { test: { steps: [run: npm test, run: npm run integration] } } }
change: { a.js: '' }
onChange: { npm test: '# pass 1', npm run integration: '# pass 1' }
onStart: { npm test: '# pass 1', npm run integration: '# pass 4' }
