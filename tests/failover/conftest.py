"""Tests that the guarantees to clients hold while nodes are killed, stopped or suspended, or the leader changes.

Needs holdfast-lab and tests/clerk_driver in the folder of the tested program.
"""
