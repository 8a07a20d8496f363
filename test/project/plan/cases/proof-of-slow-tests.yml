# The proof runs however long the tests take.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { a.py: '', tests/test_a.py: new }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
seconds:
  pytest: 600
onProof:
  pytest: { exit: 1, output: "FAILED tests/test_a.py::test_a\n1 failed, 4 passed in 0.1s" }
