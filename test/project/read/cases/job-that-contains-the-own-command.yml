# The job runs as written, and the suite runs once.
files: { pytest.ini: '', uv.lock: '' }
ci:
  unit:
    steps: [uv sync, mkdir data, uv run pytest --cov=shop]
change: { a.py: '' }
