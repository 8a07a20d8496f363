# The project has five tests, and not ten.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  strict: { steps: [pytest -W error, pytest -p no:randomly] }
change: { a.py: '' }
onStart: &base
  pytest: 5 passed in 0.1s
  pytest -W error: 5 passed in 0.1s
  pytest -p no:randomly: 5 passed in 0.1s
remembered: *base
