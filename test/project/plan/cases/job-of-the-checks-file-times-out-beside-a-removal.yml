# `/peer merge` accepts a removed test, and must not accept the job that has no result along with it.
files:
  pytest.ini: ''
  tests/test_a.py: ''
  tests/test_b.py: old
  .peer/checks.yml: { jobs: { test: { steps: [run: pytest] }, whole: { steps: [run: pytest whole] } } }
change: { a.py: '', tests/test_b.py: null }
onStart:
  pytest: 5 passed in 0.1s
  pytest whole: { exit: null, output: '' }
onChange:
  pytest: 4 passed in 0.1s
  pytest whole: { exit: null, output: '' }
