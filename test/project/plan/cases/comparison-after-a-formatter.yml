# Without the formatter, the check would pass on the base commit, and the change would be blamed.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  test: { steps: [black ., git diff --exit-code, mypy ., pytest] }
change: { a.py: '' }
onStart:
  pytest: 5 passed in 0.1s
  git diff --exit-code: { exit: 1, output: "--- b/old.py" }
