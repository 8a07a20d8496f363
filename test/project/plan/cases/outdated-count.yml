# Fewer tests pass than memory says, so the base commit is counted again.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { a.py: '' }
onStart:
  pytest: 5 passed in 0.1s
remembered:
  pytest: 6 passed in 0.1s
