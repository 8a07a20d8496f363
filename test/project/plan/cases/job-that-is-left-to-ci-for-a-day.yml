# Neither job has ever finished. One was cut off an hour ago, and one 25 hours ago.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  fuzz: { steps: [./fuzz] }
  bench: { steps: [./bench] }
change: { a.py: '' }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
knownJobs:
  fuzz: { cutOffAtMs: -3600000 }
  bench: { cutOffAtMs: -90000000 }
