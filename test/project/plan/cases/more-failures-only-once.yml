# The retry has no more failures than the base commit.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { a.py: '' }
onStart:
  pytest: { exit: 1, output: '1 failed, 4 passed in 0.1s' }
onChange:
  pytest: { exit: 1, output: '2 failed, 4 passed in 0.1s' }
onRetry:
  pytest: { exit: 1, output: '1 failed, 4 passed in 0.1s' }
