# The result says why the proof is missing.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { a.py: '', tests/test_a.py: new }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
onProof:
  pytest: { exit: null, output: '' }
