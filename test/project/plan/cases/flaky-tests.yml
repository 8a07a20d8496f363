# Only the change fails, so it runs once more.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { a.py: '' }
onStart:
  pytest: 5 passed in 0.1s
onChange:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
onRetry:
  pytest: 5 passed in 0.1s
