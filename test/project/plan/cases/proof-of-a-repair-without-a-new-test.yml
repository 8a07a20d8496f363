# An old test that starts to pass raises the count, but it is no new test.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { a.py: '' }
onStart:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
onChange:
  pytest: 5 passed in 0.1s
