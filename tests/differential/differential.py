#!/usr/bin/python3
"""Runs generated scripts on Mosquitto and on TernMQ (the program in $TERNMQ), and compares what clients see.

A difference that deploy/docs/mosquitto.md does not explain is shrunk to a short script, which --replay runs again.
Exit code: 0 no such difference, 1 one was found, 2 usage error, 77 Mosquitto is not installed.
"""

import argparse
import collections
import concurrent.futures
import functools
import json
import pathlib
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS), str(TESTS / "integration")]

from support.mosquitto import PROGRAM  # noqa: E402

from compare import PATIENCE_S, compare  # noqa: E402
from generate import generate  # noqa: E402
from script import format_script  # noqa: E402
from shrink import shrink  # noqa: E402


def shrink_difference(script, verdict, nodes, pool):
    """Returns the short script and its verdict, or the given ones if that does not show the difference."""
    def which_fail(scripts):
        return [one.kind == verdict.kind for one in pool.map(functools.partial(compare, nodes=nodes, patience_s=PATIENCE_S / 4),
                                                             scripts)]

    short = shrink({**script, "steps": script["steps"][:verdict.steps - 1]}, which_fail)
    again = compare(short, nodes)
    return (short, again) if again.kind else (script, verdict)


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--seed", type=int, nargs="+", help="run these seeds")
    source.add_argument("--seeds", type=int, nargs=2, metavar=("FIRST", "COUNT"), help="run a range of seeds")
    source.add_argument("--replay", type=pathlib.Path, nargs="+", metavar="FILE", help="run these scripts, and do not shrink")
    parser.add_argument("--jobs", type=int, default=8, help="scripts that run at once; they mostly wait (default: 8)")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1, help="nodes of TernMQ (default: 1)")
    parser.add_argument("--no-shrink", action="store_true", help="report each difference as it is; otherwise the first is shrunk")
    parser.add_argument("--logs", type=pathlib.Path, metavar="DIR", help="save each failed script and TernMQ's log here")
    options = parser.parse_args()
    if options.jobs < 1 or options.seeds and options.seeds[1] < 1:
        parser.error("--jobs and the count of --seeds must be at least 1")
    if options.replay:
        try:
            return options, {path.stem: json.loads(path.read_text()) for path in options.replay}
        except (OSError, ValueError) as error:
            parser.error(f"cannot read a script: {error}")
    seeds = options.seed or range(options.seeds[0], sum(options.seeds))
    return options, {f"seed-{seed}": generate(seed) for seed in seeds}


def save(folder, name, script, verdict):
    if folder:
        folder.mkdir(parents=True, exist_ok=True)
        (folder / f"{name}.json").write_text(format_script(script))
        (folder / f"{name}.log").write_text(verdict.log)


def main():
    options, scripts = parse_arguments()
    if not PROGRAM:
        print("not installed: mosquitto")
        return 77
    failed, explained, steps = [], collections.Counter(), 0
    with concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
        for name, verdict in zip(scripts, pool.map(functools.partial(compare, nodes=options.nodes), scripts.values())):
            steps += verdict.steps
            explained += verdict.explained
            if verdict.kind:
                failed.append((name, verdict))
                print(f"{name} differs at {verdict.report}", flush=True)
                save(options.logs, name, scripts[name], verdict)
        for row, count in explained.most_common():
            print(f"{count:7} times as intended: {row}")
        print(f"{len(failed)} of {len(scripts)} scripts differ; {steps} of "
              f"{sum(len(script['steps']) + 1 for script in scripts.values())} steps were compared", flush=True)
        if failed and not options.no_shrink and not options.replay:
            name, verdict = failed[0]
            script, verdict = shrink_difference(scripts[name], verdict, options.nodes, pool)
            print(f"{name}, shrunk for --replay:\n{format_script(script)}differs at {verdict.report}")
            save(options.logs, f"{name}-shrunk", script, verdict)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
