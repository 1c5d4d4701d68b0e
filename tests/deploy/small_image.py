"""An image of programs of this machine with just the libraries that they load: what tests in containers need within a
second, where the Dockerfile would build the broker anew (image_test.py does that)."""

import hashlib
import io
import json
import os
import re
import shutil
import subprocess
import tarfile

USER = 10001
# What probes, hooks and the chart's own test call.
SHELL = ("bash", "sh", "sleep", "timeout", "head", "od", "cat", "id", "ls", "getent")


def libraries(program):
    out = subprocess.run(["ldd", program], capture_output=True, text=True, check=True).stdout
    return set(re.findall(r"(/\S+) \(0x", out))


def _folder(layer, name, user=0):
    entry = tarfile.TarInfo(name)
    entry.type, entry.mode, entry.uid, entry.gid = tarfile.DIRTYPE, 0o755, user, user
    layer.addfile(entry)


def _text(layer, name, text):
    entry = tarfile.TarInfo(name)
    entry.size = len(text)
    layer.addfile(entry, io.BytesIO(text.encode()))


def _layer(path, programs):
    """`programs`: files for /usr/bin."""
    with tarfile.open(path, "w") as layer:
        # As in Debian: /bin and /lib lead to /usr.
        for name in ("bin", "sbin", "lib", "lib64"):
            entry = tarfile.TarInfo(name)
            entry.type, entry.linkname = tarfile.SYMTYPE, f"usr/{name}"
            layer.addfile(entry)
        _folder(layer, "tmp")
        _folder(layer, "var/lib/ternmq", USER)
        _text(layer, "etc/passwd", f"root:x:0:0::/:/bin/sh\nternmq:x:{USER}:{USER}::/var/lib/ternmq:/bin/sh\n")
        _text(layer, "etc/nsswitch.conf", "hosts: files dns\n")
        needed = set()
        for program in programs:
            layer.add(os.path.realpath(program), f"usr/bin/{os.path.basename(program)}", recursive=False)
            needed |= libraries(program)
        for library in sorted(needed):
            name = library.lstrip("/")
            layer.add(os.path.realpath(library), f"usr/{name}" if name.startswith("lib") else name, recursive=False)


def make(path, programs, tags):
    """Writes an archive as `docker save` does. `programs`: ours, without their debug information; `tags`: name of an image ->
    what it runs."""
    folder = f"{path}.parts"
    os.makedirs(folder)
    stripped = []
    for program in programs:
        stripped.append(os.path.join(folder, os.path.basename(program)))
        subprocess.run(["strip", "--strip-debug", "-o", stripped[-1], program], check=True)
    _layer(os.path.join(folder, "layer.tar"), [*stripped, *(shutil.which(name) for name in SHELL)])
    with open(os.path.join(folder, "layer.tar"), "rb") as layer:
        digest = hashlib.file_digest(layer, "sha256").hexdigest() if hasattr(hashlib, "file_digest") else hashlib.sha256(layer.read()).hexdigest()
    images = []
    with tarfile.open(path, "w") as archive:
        archive.add(os.path.join(folder, "layer.tar"), "layer.tar")
        for number, (tag, command) in enumerate(tags.items()):
            _text(archive, f"{number}.json", json.dumps({
                "architecture": "amd64", "os": "linux", "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]},
                "config": {"Entrypoint": command, "Env": ["PATH=/usr/bin"], "User": f"{USER}:{USER}", "WorkingDir": "/var/lib/ternmq"}}))
            images.append({"Config": f"{number}.json", "RepoTags": [tag], "Layers": ["layer.tar"]})
        _text(archive, "manifest.json", json.dumps(images))
    shutil.rmtree(folder)
