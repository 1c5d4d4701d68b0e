"""The modules of tools/bench-limits. tools/bench-scale uses them too."""
