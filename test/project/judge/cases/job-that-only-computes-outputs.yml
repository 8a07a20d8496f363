# It has checked nothing, so it gets no row.
files: { package.json: { scripts: { test: node --test } }, a.test.js: '', b.test.js: '' }
ci:
  folders: { outputs: { names: x }, steps: [{ name: list, run: ls parts >> $GITHUB_OUTPUT }] }
change: { a.js: '' }
onChange:
  npm test: '# pass 2'
  ls parts >> $GITHUB_OUTPUT: ''
