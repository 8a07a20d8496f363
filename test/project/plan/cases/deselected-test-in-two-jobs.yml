# The other job selects the same tests, so its new passing test is not the deselected one.
files: { pytest.ini: '', test_a.py: '' }
ci:
  strict: { steps: [pytest -W error] }
change: { a.py: '', test_b.py: new }
onStart: { pytest: '5 passed, 1 deselected in 1s', pytest -W error: '5 passed, 1 deselected in 1s' }
onChange: { pytest: '6 passed, 2 deselected in 1s', pytest -W error: '6 passed, 2 deselected in 1s' }
