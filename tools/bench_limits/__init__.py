"""The modules of tools/bench-limits."""
