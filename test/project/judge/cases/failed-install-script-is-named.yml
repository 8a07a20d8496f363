files: { package.json: { scripts: { test: node --test } }, a.test.js: '' }
change: { a.js: '' }
onChange:
  npm test: { install: npm run prepare, exit: 2, output: 'a.js:1: unknown name' }
