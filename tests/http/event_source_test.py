"""Runs event_source_test.js in headless Chromium, with a real cluster."""

import sys

from tests.clients import harness
from tests.http import dashboard_test

if __name__ == "__main__":
    sys.exit(dashboard_test.main("event_source_test.js", *harness.VERSIONS))
