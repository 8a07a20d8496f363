# The other job gains the ordinary new test, and deselects the same one as the suite.
files: { pytest.ini: '', test_a.py: '' }
ci:
  unit: { steps: [pytest -W error tests/unit] }
change: { a.py: '', test_b.py: new }
onStart:
  pytest: 9 passed, 1 deselected in 1s
  pytest -W error tests/unit: 5 passed, 1 deselected in 1s
onChange:
  pytest: 10 passed, 2 deselected in 1s
  pytest -W error tests/unit: 6 passed, 2 deselected in 1s
