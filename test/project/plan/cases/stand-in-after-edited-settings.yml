# The counts of the base commit no longer say that both run the same.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  coverage: { steps: [pytest --cov shop] }
change: { pytest.ini: '[pytest]' }
onStart: &base
  pytest: 5 passed in 0.1s
  pytest --cov shop: 5 passed in 0.1s
remembered: *base
