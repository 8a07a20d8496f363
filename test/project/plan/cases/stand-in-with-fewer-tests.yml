# The own command decides.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  coverage: { steps: [pytest --cov shop] }
change: { a.py: '' }
onStart: &base
  pytest: 5 passed in 0.1s
  pytest --cov shop: 5 passed in 0.1s
remembered: *base
onChange:
  pytest --cov shop: 4 passed in 0.1s
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
