# The agent gets the failure before another job runs.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  types: { steps: [mypy .] }
change: { a.py: '' }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
onChange:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
