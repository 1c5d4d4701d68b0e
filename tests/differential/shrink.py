"""Makes a script as short as it can be while it still shows its difference."""

import copy

from script import REQUIRED


def list_parts(value, path=()):
    """The paths of all that can be removed, outer parts first and late steps before early ones."""
    if isinstance(value, dict):
        keys = list(value)
    else:
        keys = list(reversed(range(len(value)))) if isinstance(value, list) else []
    own = [(*path, key) for key in keys if key not in REQUIRED]
    inner = [part for key in keys if key != "user_property" for part in list_parts(value[key], (*path, key))]
    return sorted(own + inner, key=len)


def remove(script, paths):
    """The paths are in the order of list_parts(), so no removal moves the part that a later path names."""
    script = copy.deepcopy(script)
    containers = []
    for path in paths:
        container = script
        for key in path[:-1]:
            container = container[key]
        containers.append(container)
    for container, path in zip(containers, paths):
        del container[path[-1]]
    return script


def shrink(script, which_fail):
    """which_fail(scripts) returns a truth value for each; it may try them in parallel."""
    depth = 1
    while any(len(path) >= depth for path in list_parts(script)):
        paths = [path for path in list_parts(script) if len(path) == depth]
        needless = [path for path, fails in zip(paths, which_fail([remove(script, [path]) for path in paths])) if fails]
        if not needless:
            depth += 1
            continue
        # Parts that can each be removed may not all be removable together.
        counts = sorted({max(1, len(needless) * share // 4) for share in (1, 2, 3, 4)}, reverse=True)
        candidates = [remove(script, needless[:count]) for count in counts]
        script = next((one for one, fails in zip(candidates, which_fail(candidates[:-1])) if fails), candidates[-1])
    return script
