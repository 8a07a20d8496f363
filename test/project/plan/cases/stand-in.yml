# The old tests and the proof use the own command, which has no coverage threshold.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  coverage: { steps: [pytest --cov shop] }
change: { a.py: '', tests/test_a.py: new }
onStart: &base
  pytest: 5 passed in 0.1s
  pytest --cov shop: 5 passed in 0.1s
remembered: *base
onProof:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
