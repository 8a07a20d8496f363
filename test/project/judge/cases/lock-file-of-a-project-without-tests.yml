files:
  package.json: { dependencies: { next: '*' } }
  package-lock.json: '14'
  api/requirements.txt: pytest
  api/test_placeholder.py: ''
change: { package-lock.json: '15' }
onChange: { pytest: 1 passed in 0.1s }
