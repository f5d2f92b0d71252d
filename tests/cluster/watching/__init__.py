"""Keeps copies of values up to date from events alone, for copies_test.py."""
