# Only the job's linter has passed.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  test: { steps: [ruff check, pytest] }
change: { a.py: '' }
onStart: { pytest: 5 passed in 0.1s }
onChange: { pytest: 4 passed in 0.1s }
