# Neither commit's test file can import the other commit's code. The coverage threshold fails every narrow run.
files: { pytest.ini: '', test_a.py: '', test_b.py: '' }
change: { a.py: '', test_a.py: new }
onStart: { pytest: 9 passed in 1s }
narrowOnChange: { pytest: { exit: 1, output: "FAIL Required test coverage of 90% not reached.\n2 passed in 1s" } }
narrowOnOldTests:
  pytest: &unloaded { exit: 2, output: "___ ERROR collecting test_a.py ___\nE ImportError: no name\n1 error in 1s" }
narrowOnProof: { pytest: *unloaded }
