"""Tests the procedures of docs/operating.md on several machines, each simulated by a network namespace.

The tests need root. They build the earlier version of Holdfast that tests/upgrade/COMMIT names.
"""
