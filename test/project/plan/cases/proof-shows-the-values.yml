# The message alone would not say what the old code does wrong.
files:
  package.json: { scripts: { test: node --test } }
  a.test.js: ''
change: { a.js: '', b.test.js: '' }
onStart:
  npm test: ℹ pass 1
onChange:
  npm test: ℹ pass 2
onProof:
  npm test:
    exit: 1
    output: |
      ℹ pass 1
      ℹ fail 1
      ✖ failing tests:

      test at b.test.js:1:1
      ✖ adds (1.2ms)
        AssertionError [ERR_ASSERTION]: Expected values to be strictly equal:

        20 !== 200

            at TestContext.<anonymous> (/code/widgets/b.test.js:1:50)
