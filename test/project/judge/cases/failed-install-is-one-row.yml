files: { package.json: { scripts: { lint: eslint, build: tsc }, dependencies: { ui: '1' } }, package-lock.json: {} }
change: { a.js: '' }
onChange: &endings
  npm run lint: &install { install: npm ci, exit: 1, output: 'npm error 404 Not Found - GET ui' }
  npm run build: *install
onStart: *endings
