files:
  .peer/checks.yml: { jobs: { test: { steps: [run: npm test -- --grep upload] } } }
change: { a.js: '' }
