"""The modules of tools/bench-limits. tools/bench-scale and tools/bench-small use them too."""
