# Plain pytest fails on both commits. Once CI's command has passed, nothing needs a third run of it.
files: { pytest.ini: '', test_a.py: '', test_b.py: '' }
ci:
  unit: { steps: [pytest -m unit] }
change: { a.py: '', test_a.py: new }
overlapping: [check, compare]
onStart:
  pytest: { exit: 1, output: "FAILED test_b.py::test_b\n1 failed, 5 passed in 1s" }
  pytest -m unit: 5 passed in 1s
narrowOnChange: { pytest -m unit: 2 passed in 1s }
narrowOnOldTests: { pytest -m unit: 2 passed in 1s }
narrowOnProof: { pytest -m unit: { exit: 1, output: "FAILED test_a.py::test_a\n1 failed, 1 passed in 1s" } }
