# Both commands are counted on the base commit when that is first needed.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  coverage: { steps: [pytest --cov shop] }
change: { a.py: '' }
onStart:
  pytest: 5 passed in 0.1s
  pytest --cov shop: 5 passed in 0.1s
