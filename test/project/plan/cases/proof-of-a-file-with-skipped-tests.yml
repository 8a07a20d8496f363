# On the old code, the edited file fails at an import. Its tests are skipped on the change, so they have passed nowhere.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { a.py: '', tests/test_a.py: new }
onStart: { pytest: '4 passed, 2 skipped in 0.1s' }
onProof:
  pytest: { exit: 2, output: "ERROR tests/test_a.py\nE   ImportError: cannot import name 'b'\n1 error in 0.1s" }
