"""Kills, stops and suspends nodes and transfers the leadership, while clients check what they are promised.

Needs holdfast-lab and tests/clerk_driver in the folder of the tested program.
"""
