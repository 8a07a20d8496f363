# A retry without a result does not undo the failure.
files: { pytest.ini: '', tests/test_a.py: '', tests/test_b.py: '' }
change: { a.py: '', tests/test_a.py: new }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
onOldTests:
  - &failure
    pytest: { exit: 1, output: "FAILED tests/test_b.py::test_b\n1 failed, 4 passed in 0.1s" }
  - { pytest: { exit: null, output: '' } }
