# The edited file has most of the tests, so the narrow runs and their controls would cost more than the whole suite.
files: { pytest.ini: '', test_a.py: '', test_b.py: '' }
change: { a.py: '', test_a.py: new }
onStart: { pytest: 9 passed in 1s }
narrowOnChange: { pytest: 8 passed in 1s }
