"""The tests and their helpers. With this file, no installed package can take the name `tests`."""
