# One tests through an action, and the other lacks the step that writes its address.
files:
  package.json: { scripts: { test: node --test } }
ci:
  unit: { steps: [npm test] }
  retried:
    services: { db: 'postgres:17' }
    steps: [{ uses: nick-fields/retry@v3, with: { command: npm test } }]
  secret:
    services: { db: 'postgres:16' }
    steps: ['echo "URL=${{ secrets.PW }}" >> $GITHUB_ENV', 'npm run test:db']
change: { a.js: '' }
