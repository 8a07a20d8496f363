# Tests that fail on the base commit prove nothing by failing there again.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { a.py: '', tests/test_a.py: new }
onStart:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
onChange:
  pytest: 5 passed in 0.1s
