# `/peer merge` accepts old failures, and must not accept the job that has no result along with them.
files:
  pytest.ini: ''
  tests/test_a.py: ''
  .peer/checks.yml: { jobs: { test: { steps: [run: pytest] }, whole: { steps: [run: pytest whole] } } }
change: { a.py: '' }
onStart:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_old\n1 failed, 5 passed in 1s" }
  pytest whole: { exit: null, output: '' }
