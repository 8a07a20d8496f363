files:
  package.json: { scripts: { test: vitest, build: next build } }
change: { app/page.tsx: '' }
onChange:
  npm test: Tests 3 passed (3)
  npm run build:
    exit: 1
    output: |
      > Build error occurred
      Error: Turbopack build failed with 1 errors:
      [next]/internal/font/google/geist_e193ce59.module.css
      next/font: error:
      Failed to fetch `Geist` from Google Fonts.
onStart: { npm run build: '' }
