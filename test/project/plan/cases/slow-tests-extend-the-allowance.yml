# The job gets ten minutes, also if it has started beside the tests.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  types: { steps: [mypy .] }
change: { a.py: '' }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
seconds:
  pytest: 600
  mypy .: 150
onChange:
  mypy .: { exit: 1, output: 'a.py:1: error: wrong type' }
