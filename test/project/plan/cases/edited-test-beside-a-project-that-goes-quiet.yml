# The sources of `api` skip a test, so its old tests run although none is edited.
files:
  api/pytest.ini: ''
  api/test_a.py: ''
  web/package.json: { scripts: { test: jest } }
  web/a.test.js: ''
change: { api/a.py: '', web/a.js: '', web/a.test.js: new }
onStart: &base
  pytest: 5 passed in 0.1s
  npm test: 'Tests: 2 passed, 2 total'
remembered: *base
onChange:
  pytest: 5 passed, 1 skipped in 0.1s
