# Both runs have competed for the cores, so the failure may be no old one.
files: { pytest.ini: '', test_a.py: '' }
change: { a.py: '' }
overlapping: [check, compare, count]
onStart:
  pytest: { exit: 1, output: "FAILED test_a.py::test_a\n1 failed, 5 passed in 1s" }
onRetry: { pytest: 6 passed in 1s }
