"""The modules of tools/bench-scale."""
