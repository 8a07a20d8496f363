# Nothing is held against the job behind it, and the proof has time of its own.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  fuzz: { steps: [./fuzz] }
  types: { steps: [mypy .] }
change: { a.py: '', tests/test_a.py: new }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
seconds:
  ./fuzz: 900
onProof:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
