"""Tests failovers with the Go client libraries that Debian packages. Debian 12 has no Redis client for Java or Rust.

Needs the packages of `scripts/setup --libraries`.
"""
