#!/usr/bin/python3
"""Runs the whole suite in the named tenants at once (G13): in_tenants.py NAME...

Several files run at a time, because they mostly wait. Exit code 1 if a test fails or is skipped.
"""

import concurrent.futures
import pathlib
import subprocess
import sys


def run_file(path):
    result = subprocess.run([sys.executable, path, "--tenants", *sys.argv[1:]], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            text=True, check=False)
    print(f"{path.name}: {result.stdout}", end="", flush=True)
    return result.returncode == 0 and ", 0 skipped" in result.stdout


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        results = list(pool.map(run_file, sorted(pathlib.Path(__file__).parent.glob("*_test.py"))))
    sys.exit(0 if all(results) else 1)
