# Without CI, the project's own commands are the pipeline.
files:
  package.json: { scripts: { test: node --test, lint: eslint . } }
change: { a.js: '' }
