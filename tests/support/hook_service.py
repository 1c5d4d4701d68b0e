"""A gRPC hook service in a process of its own, so that a test can kill and pause it. See scripted_hook.py for its answers."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

from support.broker_process import die_with_parent, wait_for

HERE = pathlib.Path(__file__).resolve().parent


def generate_stubs(folder):
    """Writes hook_pb2.py and hook_pb2_grpc.py, as the manual does."""
    subprocess.run(["protoc", "-I", HERE.parents[1] / "proto/ternmq/hook/v1", "--python_out=.", "--grpc_out=.",
                    f"--plugin=protoc-gen-grpc={shutil.which('grpc_python_plugin')}", "hook.proto"], cwd=folder, check=True)


class HookService:
    """`arguments` are those of scripted_hook.py. Without `address` it listens on a Unix socket."""

    def __init__(self, *arguments, address=None):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="ternmq-hook-"))
        self.address = address or f"unix:{self.folder}/hook.sock"
        self.arguments = list(arguments)
        self.process = None
        generate_stubs(self.folder)

    def start(self, ready=True):
        (self.folder / "ready").unlink(missing_ok=True)
        with open(self.folder / "calls", "ab") as output:
            self.process = subprocess.Popen(["/usr/bin/python3", "-B", HERE / "scripted_hook.py", self.address, *self.arguments],
                                            cwd=self.folder, stdout=output, preexec_fn=die_with_parent, start_new_session=True,
                                            env={**os.environ, "PYTHONPATH": str(self.folder), "GRPC_VERBOSITY": "NONE"})
        if ready:
            wait_for(self.is_ready, "the hook service to listen", 30)
        return self

    def is_ready(self):
        if self.process.poll() is not None:
            raise AssertionError(f"the hook service ended with {self.process.returncode}")
        return (self.folder / "ready").exists()

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def release(self, name):
        """Lets the calls that wait for `name` answer."""
        (self.folder / f"release-{name}").touch()

    def get_requests(self, method):
        """In protobuf's JSON mapping."""
        calls = [json.loads(line) for line in (self.folder / "calls").read_text().split("\n")[:-1]]
        return [request for name, request in calls if name == method]

    def cleanup(self):
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.cleanup()
