# The change goes back to the agent anyway.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  types: { steps: [mypy .] }
change: { a.py: '', tests/test_a.py: new }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
onChange:
  mypy .: { exit: 1, output: 'a.py:1: error: wrong type' }
