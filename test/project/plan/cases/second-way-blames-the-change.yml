# The own command fails on both commits.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  unit: { steps: [pytest -m unit] }
change: { a.py: '' }
onStart:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
  pytest -m unit: 5 passed in 0.1s
onChange:
  pytest -m unit: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
