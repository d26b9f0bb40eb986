"""Follows docs/operating.md on several machines, each of which is a network namespace.

Needs root, and builds the earlier version of tests/upgrade.
"""
