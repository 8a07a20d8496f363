# The settings leave slow tests to a job of their own, which runs the new one.
files: { pytest.ini: '', test_a.py: '' }
ci:
  slow: { steps: [pytest -m slow] }
change: { a.py: '', test_b.py: new }
onStart: { pytest: '5 passed, 1 deselected in 1s', pytest -m slow: '1 passed, 5 deselected in 1s' }
onChange: { pytest: '6 passed, 2 deselected in 1s', pytest -m slow: '2 passed, 6 deselected in 1s' }
