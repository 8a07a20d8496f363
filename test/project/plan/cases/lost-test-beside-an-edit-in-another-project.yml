# The old tests run only for x. The two new tests of y hide a lost one.
files:
  x/pytest.ini: ''
  x/test_a.py: ''
  x/pyproject.toml: "[project]\nname='x'"
  y/pytest.ini: ''
  y/test_a.py: ''
  y/pyproject.toml: "[project]\nname='y'"
change: { x/a.py: '', x/test_a.py: new, y/b.py: '', y/test_b.py: new }
onStart:
  pytest: 9 passed in 1s
onChange:
  pytest in y: 10 passed in 1s
narrowOnChange: &narrow
  pytest: 2 passed in 1s
narrowOnOldTests: *narrow
