# Two changes would hardly both make the job hang.
files: { pytest.ini: '', tests/test_a.py: '' }
ci:
  fuzz: { steps: [./fuzz] }
change: { a.py: '' }
onStart: &base
  pytest: 5 passed in 0.1s
remembered: *base
seconds:
  ./fuzz: 900
knownJobs:
  fuzz: { cutOffInTask: earlier }
