# The new file fails alone on both commits, because it needs what another file leaves behind.
files: { pytest.ini: '', test_b.py: '' }
change: { a.py: '', test_a.py: new }
onStart: { pytest: 7 passed in 1s }
onChange: { pytest: 9 passed in 1s }
onProof: { pytest: 9 passed in 1s }
narrowOnChange: { pytest: 2 passed in 1s }
narrowOnProof:
  pytest: &alone { exit: 1, output: "FAILED test_a.py::test_a\n1 failed, 1 passed in 1s" }
onControl: { pytest: *alone }
