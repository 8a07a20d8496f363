# There is no old code to compare with.
files: { pytest.ini: '', tests/test_a.py: '' }
change: { tests/test_a.py: new, CHANGES: new, docs/testing.md: new }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
