"""Scenes of several clients, which scenes_test.py plays against kvorum and Redis."""
