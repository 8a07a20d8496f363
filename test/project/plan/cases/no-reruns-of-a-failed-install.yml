# The old tests would only repeat the install that has failed on the change. Without that job, they are not known to pass.
files:
  api/pytest.ini: ''
  api/test_a.py: ''
  web/package.json: { scripts: { test: jest } }
  web/b.test.js: ''
change: { api/a.py: '', api/test_a.py: new, web/b.js: '', web/b.test.js: new }
onStart:
  pytest: 5 passed in 0.1s
  npm test: { install: npm ci, exit: 1, output: cannot reach engines.test, blocked: engines.test }
