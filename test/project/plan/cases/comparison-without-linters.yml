# The base commit runs the linter that has failed, and then counts its tests without any linter.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  test: { steps: [ruff check, mypy ., pytest] }
change: { a.py: '' }
onStart:
  pytest: 5 passed in 0.1s
  ruff check: { exit: 1, output: "old.py:1:1: F401 unused" }
