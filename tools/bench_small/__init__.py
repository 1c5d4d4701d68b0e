"""The modules of tools/bench-small."""
