"""nginx on loopback, with the admin port of a broker below /mqtt/."""

import os
import shutil
import socket
import subprocess
import tempfile

from support.broker_process import die_with_parent, free_port, wait_for

PROGRAM = shutil.which("nginx") or shutil.which("nginx", path="/usr/sbin")


class Nginx:
    """`directives` are added to the location."""

    def __init__(self, broker, directives=""):
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}/mqtt/"
        self.folder = tempfile.mkdtemp(prefix="ternmq-nginx-")
        paths = "".join(f"{kind}_temp_path {self.folder};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        configuration = os.path.join(self.folder, "nginx.conf")
        with open(configuration, "w", encoding="utf-8") as file:
            file.write(f"daemon off; master_process off; pid {self.folder}/pid; events {{}}"
                       f"http {{ access_log off; {paths} server {{ listen 127.0.0.1:{self.port};"
                       f"location /mqtt/ {{ proxy_pass http://127.0.0.1:{broker.admin_port}/; {directives} }} }} }}")
        self.process = subprocess.Popen([PROGRAM, "-e", "stderr", "-c", configuration], stdin=subprocess.DEVNULL,
                                        preexec_fn=die_with_parent)

    def _listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def __enter__(self):
        wait_for(self._listens, "nginx to listen")
        return self

    def __exit__(self, *error):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder)
