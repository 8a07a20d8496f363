# `node --test` counts a file that exits before its tests as one passed test.
files: { package.json: '{ "scripts": { "test": "node --test" } }', test/a.test.js: '' }
change: { b.js: '', test/b.test.js: '' }
onChange:
  npm test: "✔ adds (1ms)\n✔ test/b.test.js (40ms)\nℹ tests 2\nℹ pass 2\nℹ fail 0"
onStart:
  npm test: "✔ adds (1ms)\nℹ tests 1\nℹ pass 1\nℹ fail 0"
