"""The two sides of a run, with one interface. The local one is Mosquitto, or one or several nodes of TernMQ."""

import contextlib
import os
import shutil
import socket

from support.broker_process import BrokerProcess, free_port
from support.cluster import cluster_settings
from support.mosquitto import Mosquitto

from configuration import format_keys, make_configuration

# They make a start cheap, and change nothing that a client sees.
SMALL_NODE = {"node.threads": 2, "cluster.shards": 2, "storage.segment_bytes": "16MiB"}
START_S = 60


class Remote:
    def __init__(self, script):
        keys = dict(script.get("remote", {}))
        self._broker = Mosquitto(["set_tcp_nodelay true"], persistence=keys.pop("persistence", False))
        self._broker.config += format_keys(keys)

    def get_port(self, node=0, listener=0):
        return self._broker.port

    def start(self):
        return self._broker.start()

    def stop(self, wipe):
        self._broker.stop()
        if wipe:
            with contextlib.suppress(FileNotFoundError):
                os.remove(os.path.join(self._broker.folder, "mosquitto.db"))

    def read_log(self):
        return self._broker.log()

    def close(self):
        self._broker.cleanup()


class Local:
    def __init__(self, script, program, count, loop, line_port):
        self._loop = loop
        self._persistent = script.get("settings", {}).get("persistence", False)
        self._nodes = [BrokerProcess(program=program) for _ in range(count)]
        self._ports = [(free_port(), free_port(), free_port()) for _ in range(count)]
        for node, ports, cluster in zip(self._nodes, self._ports, cluster_settings(count) if count > 1 else [{}]):
            node.port, node.admin_port = ports[0], free_port()
            node.config_path = os.path.join(node.folder, "mosquitto.conf")
            node.config_text = make_configuration(script, node.folder, node.data_dir, ports, line_port)
            for key, value in {**SMALL_NODE, **cluster, "admin.http": node.admin_port}.items():
                node.args += ["--set", f"{key}={','.join(value) if isinstance(value, list) else value}"]

    def get_port(self, node=0, listener=0):
        return self._ports[node % len(self._ports)][listener]

    def start(self):
        """Returns whether the broker runs."""
        for node in self._nodes:
            os.makedirs(node.data_dir, exist_ok=True)
            node.start_again()
        return self._loop.run(START_S, lambda: not self.is_alive() or all(map(self._is_ready, self._nodes))) and self.is_alive()

    def stop(self, wipe):
        for node in self._nodes:
            node.process.terminate()
        self._loop.run(START_S, lambda: not any(node.alive() for node in self._nodes))
        for node in self._nodes:
            node.kill()
            # TernMQ always persists, so it loses its data where Mosquitto has none.
            if wipe or not self._persistent:
                shutil.rmtree(node.data_dir)

    def is_alive(self):
        return all(node.alive() for node in self._nodes)

    def send_signal(self, number):
        for node in self._nodes:
            node.process.send_signal(number)

    def read_log(self):
        return "".join(node.log() for node in self._nodes)

    def close(self):
        for node in self._nodes:
            node.cleanup()

    @staticmethod
    def _is_ready(node):
        try:
            socket.create_connection((node.host, node.port)).close()
            return not node.is_ternmq or node.get("/readyz")[0] == 200
        except OSError:
            return False
