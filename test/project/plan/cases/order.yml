# The tests, the other checks, the old tests and the proof, and last what only repeats the tests.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  py311: { steps: [tox -e py311] }
  py312: { steps: [tox -e py312] }
  types: { steps: [tox -e mypy] }
change: { a.py: '', tests/test_a.py: new }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
onProof:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
seconds:
  tox -e py311: 119
  tox -e py312: 119
  tox -e mypy: 17
