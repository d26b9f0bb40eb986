"""The parts of bench/lost-jobs. docs/internals/lost-jobs.md describes the method."""
