"""The data directory of a broker: made on the first start, known on the next, and refused with exit
code 3, the file and the way out where it is damaged, another's, newer, read-only or full."""

import glob
import os
import shutil
import tempfile

from device import Device
from harness import OwnBrokerTest, main, ternmq_only
from members_test import Meter

REFUSED = 3


def flip(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)
        file.seek(offset)
        file.write(bytes([byte[0] ^ 0x5A]))


@ternmq_only
class DataDirectoryTest(OwnBrokerTest):
    def setUp(self):
        super().setUp()
        self.folder = tempfile.mkdtemp(prefix="ternmq-data-")
        self.addCleanup(shutil.rmtree, self.folder, True)

    def made(self, name="data"):
        """A data directory that a broker has used."""
        path = os.path.join(self.folder, name)
        self.start(data_dir=path).stop()
        return path

    def assert_refused(self, path, *words, settings=None):
        broker = self.start(settings=settings, ready=False, data_dir=path)
        self.assertEqual(broker.wait_exit(), REFUSED, broker.log_tail())
        errors = [line for line in broker.log().splitlines() if " ERROR " in line]
        self.assertEqual(len(errors), 1, broker.log_tail())
        for word in words:
            self.assertIn(word, errors[0])

    def test_is_made_by_the_first_start_and_known_by_the_next(self):
        path = self.made()
        self.assertEqual(sorted(os.listdir(path)), ["IDENTITY", "JOURNAL_END", "LOCK", "journal", "tables"])
        self.assertEqual(os.stat(path).st_mode & 0o777, 0o700)
        broker = self.start(data_dir=path)
        broker.await_lines("data directory opened")
        broker.kill()
        with open(os.path.join(path, "IDENTITY"), encoding="ascii") as file:
            lines = dict(line.split(" ", 1) for line in file.read().splitlines())
        self.assertEqual((lines["node"], lines["boot"], lines["complete"]), ("test-node", "2", "1"))
        self.start(data_dir=path).stop()

    def test_of_two_starts_at_once_one_serves(self):
        path = self.made()
        first = self.start(data_dir=path)
        self.assert_refused(path, "in use by another ternmq", str(first.process.pid))
        first.stop()

    def test_damaged_table_file(self):
        for offset in (5, -3):  # in a block of rows, in what every such file ends with
            with self.subTest(offset):
                path = self.made(f"damaged{offset}")
                tables = glob.glob(os.path.join(path, "tables", "*.sst"))
                self.assertTrue(tables)
                for table in tables:
                    flip(table, offset % os.path.getsize(table))
                self.assert_refused(path, os.path.join(path, "tables"), "restore a backup")

    def test_damaged_manifest(self):
        path = self.made()
        flip(glob.glob(os.path.join(path, "tables", "MANIFEST*"))[0], 20)
        self.assert_refused(path, "tables", "restore a backup")

    def test_journal_damaged_in_the_middle(self):
        path = self.made()
        for segment in glob.glob(os.path.join(path, "journal", "*.seg")):
            flip(segment, 4096 + 60)
        self.assert_refused(path, ".seg", "at offset", "restore a backup")

    def test_journal_that_is_gone(self):
        path = self.made()
        shutil.rmtree(os.path.join(path, "journal"))
        self.assert_refused(path, "journal is missing", "restore a backup")

    def make_two_segments(self):
        """A data directory and its segments. The first two hold acknowledged messages that no checkpoint has."""
        path = os.path.join(self.folder, "data")
        for _ in range(2):
            broker = self.start(data_dir=path)
            Meter(broker).publish(broker)
            broker.kill()
        return path, sorted(glob.glob(os.path.join(path, "journal", "*.seg")))

    def test_newest_segment_that_is_gone(self):
        path, segments = self.make_two_segments()
        for segment in segments[1:]:
            os.remove(segment)
        # A single node has nobody to rejoin.
        for settings in ({}, {"cluster.auto_rejoin": True}):
            self.assert_refused(path, "2.seg: is missing", "acknowledged writes are lost", "restore a backup", settings=settings)
        # The manual's way to accept the loss.
        os.remove(os.path.join(path, "JOURNAL_END"))
        self.start(data_dir=path).stop()

    def test_oldest_segment_that_is_gone(self):
        path, segments = self.make_two_segments()
        os.remove(segments[0])
        self.assert_refused(path, "are missing", "restore a backup")

    def test_table_file_that_is_gone(self):
        path = self.made()
        os.remove(max(glob.glob(os.path.join(path, "tables", "*.sst"))))
        self.assert_refused(path, "tables", "restore a backup")

    def test_journal_and_tables_of_another_directory(self):
        for part, words in (("journal", "restore this node's own journal"), ("tables", "restore this node's own tables")):
            with self.subTest(part):
                path, other = self.made(part + "-mine"), self.made(part + "-other")
                shutil.rmtree(os.path.join(path, part))
                shutil.copytree(os.path.join(other, part), os.path.join(path, part))
                self.assert_refused(path, path, words)

    def test_directory_of_another_node(self):
        path = self.made()
        self.assert_refused(path, "IDENTITY", "belongs to node test-node", "node.data_dir",
                            settings={"node.name": "tern-7"})
        self.start(data_dir=path).stop()

    def test_another_number_of_shards(self):
        path = self.made()
        self.assert_refused(path, "IDENTITY", "created with 16 shards", settings={"cluster.shards": 4})

    def test_newer_format(self):
        path = self.made()
        with open(os.path.join(path, "IDENTITY"), "w", encoding="ascii") as file:
            file.write("ternmq-data-directory 99\n")
        self.assert_refused(path, "IDENTITY", "version 99", "run the TernMQ version that wrote it")

    def test_damaged_identity(self):
        path = self.made()
        flip(os.path.join(path, "IDENTITY"), 40)
        self.assert_refused(path, "IDENTITY", "corrupted", "restore a backup")

    def test_read_only_device(self):
        device = Device(self, "80m")
        path = os.path.join(device.path, "data")
        self.start(data_dir=path, settings={"storage.free_bytes_min": 0}).stop()
        device.remount("ro")
        self.assert_refused(path, path, "not writable")

    def test_device_that_is_full_at_the_start(self):
        device = Device(self, "4m")
        path = os.path.join(device.path, "data")
        self.assert_refused(path, path, "free disk space")
        device.remount("size=200m")
        self.start(data_dir=path).stop()

    def test_metrics_of_journal_and_tables(self):
        broker = self.start(data_dir=os.path.join(self.folder, "data"), settings={"storage.segment_bytes": "16MiB"})
        self.assertEqual(broker.metric("ternmq_journal_full"), 0)
        self.assertGreaterEqual(broker.metric("ternmq_journal_bytes"), 16 << 20)
        self.assertGreater(broker.metric("ternmq_table_memory_bytes"), 0)
        broker.stop()


if __name__ == "__main__":
    main()
