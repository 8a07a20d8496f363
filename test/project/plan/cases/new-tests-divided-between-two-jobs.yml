# Each job runs one of the two new tests, and deselects the other.
files: { pytest.ini: '', test_a.py: '' }
ci:
  slow: { steps: [pytest -m slow] }
change: { a.py: '', test_b.py: new }
onStart:
  pytest: 9 passed, 1 deselected in 1s
  pytest -m slow: 1 passed, 9 deselected in 1s
onChange:
  pytest: 10 passed, 2 deselected in 1s
  pytest -m slow: 2 passed, 10 deselected in 1s
