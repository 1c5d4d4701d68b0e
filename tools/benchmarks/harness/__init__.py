"""What the benchmarks share: options, nodes, clients, ternbench, readings of processes, and tables."""
