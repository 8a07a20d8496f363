# Workflows come from the starting commit.
files: { .nvmrc: '22', package.json: { scripts: { test: node --test } } }
ci:
  lint: { steps: [npm run lint] }
change: { .nvmrc: '24', .github/workflows/ci.yml: null }
