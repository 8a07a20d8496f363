# It runs fewer tests on the base commit, and misses the one that the change breaks.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  coverage: { steps: [pytest --cov shop] }
change: { a.py: '' }
onStart:
  pytest: 5 passed in 0.1s
  pytest --cov shop: 4 passed in 0.1s
onChange:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
