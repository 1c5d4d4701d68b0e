"""Every failed start exits with its documented code and says why: no signal, no hang, no empty log,
and no start with an empty state over lost data."""

import ctypes
import glob
import os
import resource
import shutil
import socket
import tempfile
import unittest

from harness import BrokerProcess, OwnBrokerTest, main, ternmq_only, wait_for
from raw_client import RawClient
from support.cluster import cluster_settings

FAILURE, DATA_DIRECTORY = 1, 3
FAILING_THREADS = os.environ.get("TERN_FAILING_THREADS")
SMALL = {"cluster.shards": 2, "storage.checkpoint_interval": "1s"}


def remove(path):
    if os.path.isdir(path):
        shutil.rmtree(path)
    else:
        os.remove(path)


def empty(path):
    create = os.mkdir if os.path.isdir(path) else os.mknod
    remove(path)
    create(path)


def swap_type(path):
    create = os.mknod if os.path.isdir(path) else os.mkdir
    remove(path)
    create(path)


def make_fifo(path):
    remove(path)
    os.mkfifo(path)


def make_dangling_link(path):
    remove(path)
    os.symlink(path + ".nowhere", path)


def make_unreadable(path):
    os.chmod(path, 0)


def drop_root_file_access():
    """For preexec: without CAP_DAC_OVERRIDE and CAP_DAC_READ_SEARCH, file modes bind root too."""
    for capability in (1, 2):
        ctypes.CDLL(None).prctl(24, capability, 0, 0, 0)  # PR_CAPBSET_DROP


DAMAGE = (remove, empty, swap_type, make_fifo, make_dangling_link, make_unreadable)


class StartCases:
    """The cases that a single node and a cluster node share."""

    parts = ("IDENTITY", "journal", "journal/*.seg", "tables", "tables/CURRENT", "tables/MANIFEST-*", "tables/*.sst")

    def setUp(self):
        super().setUp()
        self.folder = tempfile.mkdtemp(prefix="ternmq-start-")
        self.addCleanup(shutil.rmtree, self.folder, True)
        self.settings = {**SMALL, **self.make_settings()}

    def make_data(self):
        """A data directory with a retained message in it."""
        path = os.path.join(self.folder, "original")
        broker = self.start(self.settings, data_dir=path)
        with RawClient(broker.port) as client:
            client.publish_acked("kept", b"value", retain=True)
        broker.stop()
        return path

    def assert_fails(self, broker, code, *words):
        self.assertEqual(broker.wait_exit(), code, broker.log_tail())
        last = broker.log().splitlines()[-1]
        for word in (" ERROR ", *words):
            self.assertIn(word, last)

    def test_each_damaged_part_of_the_data_directory(self):
        original, path = self.make_data(), os.path.join(self.folder, "copy")
        for part in self.parts:
            for damage in DAMAGE:
                with self.subTest(part=part, damage=damage.__name__):
                    shutil.copytree(original, path)
                    modes = {target: os.stat(target).st_mode for target in glob.glob(os.path.join(path, part))}
                    self.assertTrue(modes)
                    try:
                        for target in modes:
                            damage(target)
                        broker = self.start(self.settings, ready=False, data_dir=path, preexec=drop_root_file_access)
                        self.assert_fails(broker, DATA_DIRECTORY, os.path.join(path, part.split("/")[0]))
                    finally:
                        if damage is make_unreadable:
                            for target, mode in modes.items():
                                os.chmod(target, mode)
                        shutil.rmtree(path)

    def test_tables_that_are_older_than_the_journal(self):
        path, old = os.path.join(self.folder, "data"), os.path.join(self.folder, "old")
        self.start(self.settings, data_dir=path).stop()
        shutil.copytree(os.path.join(path, "tables"), old)
        broker = self.start(self.settings, data_dir=path)
        with RawClient(broker.port) as client:
            client.publish_acked("kept", b"value", retain=True)
        broker.stop()
        self.start(self.settings, data_dir=path).stop()
        shutil.rmtree(os.path.join(path, "tables"))
        os.rename(old, os.path.join(path, "tables"))
        self.assert_fails(self.start(self.settings, ready=False, data_dir=path), DATA_DIRECTORY,
                          "tables were lost or are outdated")

    def test_ports_in_use(self):
        path = self.make_data()
        with socket.create_server(("127.0.0.1", 0)) as taken:
            address = f"127.0.0.1:{taken.getsockname()[1]}"
            for key in ("listener", "admin.http", *(["cluster.listen"] if "cluster.listen" in self.settings else [])):
                with self.subTest(key):
                    options = {"listener": {"bind": address}} if key == "listener" else {"args": ["--set", f"{key}={address}"]}
                    self.assert_fails(self.start(self.settings, ready=False, data_dir=path, **options), FAILURE, key, address)
        broker = self.start(self.settings, data_dir=path)
        with RawClient(broker.port) as client:
            client.subscribe("kept")
            client.expect_publish("value")

    def test_too_few_open_files(self):
        path = self.make_data()
        for limit, threads in ((16, 2), (63, 2), (64, 16), (64, 32)):
            with self.subTest(limit=limit, threads=threads):
                broker = self.start({**self.settings, "node.threads": threads}, ready=False, data_dir=path,
                                    preexec=lambda limit=limit: resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit)))
                self.assert_fails(broker, FAILURE, "open files", "ulimit -n")

    @unittest.skipUnless(FAILING_THREADS, "TERN_FAILING_THREADS names no library to preload")
    def test_each_thread_that_cannot_be_created(self):
        path = self.make_data()
        for allowed in range(100):
            broker = BrokerProcess(self.settings, data_dir=path)
            try:
                broker.preload(FAILING_THREADS, TERN_THREADS_ALLOWED=str(allowed))
                broker.start(ready=False)
                wait_for(lambda broker=broker: not broker.alive() or " serving " in broker.log(),
                         f"the start with {allowed} threads to end", 30)
                if broker.alive():
                    self.assertGreater(allowed, 10)
                    self.assertEqual(broker.get("/livez")[0], 200)
                    return
                with self.subTest(allowed=allowed):
                    self.assert_fails(broker, FAILURE, "thread")
            finally:
                broker.cleanup()
        self.fail("100 threads were not enough")


@ternmq_only
class SingleNode(StartCases, OwnBrokerTest):
    @staticmethod
    def make_settings():
        return {}

    def test_file_size_limit(self):
        broker = self.start(self.settings, ready=False,
                            preexec=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, 1 << 20)))
        self.assert_fails(broker, DATA_DIRECTORY, "File too large")

    def test_a_restart_loop_does_not_fill_the_disk(self):
        path = self.make_data()
        with socket.create_server(("127.0.0.1", 0)) as taken:
            listener = {"bind": f"127.0.0.1:{taken.getsockname()[1]}"}
            for _ in range(6):
                self.assert_fails(self.start(self.settings, ready=False, data_dir=path, listener=listener), FAILURE)
        shutil.rmtree(os.path.join(path, "tables"))
        for _ in range(6):
            self.assert_fails(self.start(self.settings, ready=False, data_dir=path), DATA_DIRECTORY)
        self.assertLessEqual(len(os.listdir(os.path.join(path, "journal"))), 5)


@ternmq_only
class ClusterNode(StartCases, OwnBrokerTest):
    parts = ("CLUSTER", "IDENTITY", "journal", "tables")

    def make_settings(self):
        """Starts the other node of a cluster of two."""
        own, other = cluster_settings(2)
        self.start({**SMALL, **other}, ready=False)
        return own

    def test_missing_cluster_file_without_seeds(self):
        path = self.make_data()
        os.remove(os.path.join(path, "CLUSTER"))
        broker = self.start({**SMALL, "node.name": self.settings["node.name"]}, ready=False, data_dir=path)
        self.assert_fails(broker, DATA_DIRECTORY, "CLUSTER: is missing")

    def test_nothing_is_left_but_the_cluster_file(self):
        path = self.make_data()
        for part in ("IDENTITY", "journal", "tables"):
            remove(os.path.join(path, part))
        self.assert_fails(self.start(self.settings, ready=False, data_dir=path), DATA_DIRECTORY, "IDENTITY: is missing")

    def test_a_first_start_that_fails_after_the_bootstrap_can_be_repeated(self):
        path = os.path.join(self.folder, "data")
        os.makedirs(os.path.join(path, "IDENTITY.new"))
        self.assert_fails(self.start(self.settings, ready=False, data_dir=path), DATA_DIRECTORY, "IDENTITY.new")
        self.assertIn("CLUSTER", os.listdir(path))
        os.rmdir(os.path.join(path, "IDENTITY.new"))
        self.start(self.settings, data_dir=path)
        self.assertNotIn("JOINING", os.listdir(path))


if __name__ == "__main__":
    main()
