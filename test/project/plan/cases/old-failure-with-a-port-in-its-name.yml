# The retry has yet another number, so the number does not name the test.
files: { pytest.ini: '', test_a.py: '' }
change: { a.py: '' }
onStart:
  pytest: { exit: 1, output: "FAILED test_a.py::test_serves[41001]\n1 failed, 5 passed in 1s" }
onChange:
  pytest: { exit: 1, output: "FAILED test_a.py::test_serves[39002]\n1 failed, 5 passed in 1s" }
onRetry:
  pytest: { exit: 1, output: "FAILED test_a.py::test_serves[45003]\n1 failed, 5 passed in 1s" }
