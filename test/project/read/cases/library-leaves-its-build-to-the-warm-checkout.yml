files:
  package.json: { scripts: { build: tsc, test: node test.js, 'test:ci': node test.js --bail } }
  package-lock.json: {}
ci:
  ci: { steps: [npm ci, npm run build, 'npm run test:ci'] }
change: { a.js: '' }
