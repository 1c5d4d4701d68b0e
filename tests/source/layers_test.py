"""Every #include of ours must be allowed by the DEPS of the folder's tern_library().

Usage: layers_test.py SOURCE_DIR LAYERS_FILE, where a line of LAYERS_FILE is
"target folder : target target ...", written by CMake at configure time. A folder that has no
CMakeLists.txt is a part of the library above it.
"""

import pathlib
import re
import sys

LAYERS = ("storage", "cluster", "broker")
INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"')


def read_layers(path):
    folder_of, deps_of = {}, {}
    for line in path.read_text().splitlines():
        left, right = line.split(" : ") if " : " in line else (line.rstrip(" :"), "")
        target, folder = left.split()
        folder_of[target] = folder
        deps_of[target] = right.split()
    return folder_of, deps_of


def reachable(target, deps_of):
    seen, todo = set(), [target]
    while todo:
        name = todo.pop()
        if name not in seen:
            seen.add(name)
            todo += [dep for dep in deps_of.get(name, []) if dep in deps_of]
    return seen


def find_library_folder(source, path):
    folder = path.parent
    return str((folder if (folder / "CMakeLists.txt").exists() else folder.parent).relative_to(source))


def main():
    source = pathlib.Path(sys.argv[1])
    folder_of, deps_of = read_layers(pathlib.Path(sys.argv[2]))
    target_of = {folder: target for target, folder in folder_of.items()}
    wrong = []

    for target in deps_of:
        layer = LAYERS.index(folder_of[target].split("/")[0])
        for name in reachable(target, deps_of):
            if LAYERS.index(folder_of[name].split("/")[0]) > layer:
                wrong.append(f"{folder_of[target]}: DEPS lead up to {folder_of[name]}")

    checked = 0
    for layer in LAYERS:
        for path in sorted((source / layer).rglob("*")):
            if path.suffix not in (".h", ".cc"):
                continue
            folder = find_library_folder(source, path)
            if folder not in target_of:
                wrong.append(f"{folder}: holds {path.name} but is no tern_library()")
                continue
            allowed = {folder_of[name] for name in reachable(target_of[folder], deps_of)}
            for number, line in enumerate(path.read_text().splitlines(), 1):
                match = INCLUDE.match(line)
                if not match:
                    continue
                checked += 1
                included = match.group(1)
                if included.endswith((".pb.h", ".grpc.pb.h")):
                    continue
                if not (source / included).is_file():
                    wrong.append(f"{path.relative_to(source)}:{number}: \"{included}\" is not a path from the top")
                elif find_library_folder(source, source / included) not in allowed:
                    wrong.append(f"{path.relative_to(source)}:{number}: {folder} may not include \"{included}\"")

    print(f"{checked} includes of {len(deps_of)} folders checked")
    if checked == 0:
        wrong.append("no include was found: the check itself is broken")
    for line in wrong:
        print(line)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
