# The tests of `api` are the same on both commits, so they run once.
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
