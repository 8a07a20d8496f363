files:
  package.json: { scripts: { test: node --test } }
ci:
  unit: { steps: [npm test] }
  db: { services: { db: 'postgres:17' }, steps: ['npm run test:db'] }
change: { a.js: '' }
pc: { isConfined: false }
