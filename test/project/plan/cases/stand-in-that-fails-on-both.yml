# Its failure must not hide the check after it.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  coverage: { steps: [pytest --cov shop, mypy .] }
change: { a.py: '' }
onStart:
  pytest: 5 passed in 0.1s
  pytest --cov shop: { exit: 1, output: "FAIL Required test coverage not reached\n5 passed in 0.1s" }
onChange:
  mypy .: { exit: 1, output: 'a.py:1: error: wrong type' }
