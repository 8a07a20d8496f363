files: { pytest.ini: '', test_a.py: '' }
change: { a.py: '', test_b.py: new }
onStart:
  pytest: { exit: 1, output: "FAILED test_a.py::test_a\n1 failed, 5 passed in 1s" }
onChange:
  pytest: { exit: 1, output: "FAILED test_a.py::test_a\n1 failed, 5 passed, 1 skipped in 1s" }
