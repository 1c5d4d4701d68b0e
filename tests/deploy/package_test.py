"""`cmake --install`, the .deb and the tarball of the build that TERNMQ belongs to, and the commit in --version.

Nothing is compiled. fresh_install.py (tools/soak package) adds lintian, apt, fresh roots and a real systemd.
"""

import gzip
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "integration"), str(HERE.parent / "source")]

from harness import Program, broker_program, main, needs, run  # noqa: E402
from installation import PROGRAMS, TOP, VERSION, carry_message, list_files  # noqa: E402
from pages_test import LINK, prose  # noqa: E402
from scratch_machine import ScratchMachine, skip_unless_possible  # noqa: E402

BUILD = pathlib.Path(broker_program()).resolve().parents[1]
GCC_LIBRARIES = {"libgcc_s.so.1", "libstdc++.so.6"}


def read_output(*command, **options):
    return run([str(word) for word in command], deadline_s=120, **options).decode()


def make_folder(cls):
    return pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="ternmq-package-")))


def run_cpack(folder, generator, *options):
    # A strict umask must not reach the package.
    read_output("sh", "-c", 'umask 077 && exec "$@"', "sh", "cpack", "--config", BUILD / "CPackConfig.cmake", "-B", folder,
                "-G", generator, *options)


class Prefix(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = make_folder(cls)
        cls.prefix = cls.folder / "prefix"
        cls.log = read_output("cmake", "--install", BUILD, "--prefix", cls.prefix)

    def test_nothing_leaves_the_prefix(self):
        paths = re.findall(r"^-- (?:Installing|Up-to-date): (.*)$", self.log, re.MULTILINE)
        self.assertGreater(len(paths), 40)
        self.assertEqual([path for path in paths if not pathlib.Path(path).is_relative_to(self.prefix)], [])

    @needs("mosquitto_pub", "mosquitto_sub")
    def test_it_carries_a_message(self):
        carry_message(self.prefix, self.folder)

    def test_nothing_refers_to_the_checkout(self):
        for name in PROGRAMS:
            paths = re.findall(r"\((?:RPATH|RUNPATH)\).*\[(.*)\]", read_output("readelf", "-d", self.prefix / "bin" / name))
            self.assertEqual(paths, ["$ORIGIN/../lib/ternmq"])
        for library in (self.prefix / "lib/ternmq").iterdir():
            self.assertNotRegex(read_output("readelf", "-d", library), "RPATH|RUNPATH", library)
        self.assertEqual([path for path in self.prefix.rglob("*") if path.is_symlink()], [])
        # Not as the tail of another path, because the checkout may be /src.
        pattern = re.compile(b"(?<![\\w./-])" + re.escape(f"{TOP}/".encode()))
        for name in list_files(self.prefix):
            content = (self.prefix / name).read_bytes()
            self.assertFalse(f"{TOP}/".encode() in content and pattern.search(content), name)

    def test_the_programs_load_the_libraries_of_gcc_from_the_prefix(self):
        for name in PROGRAMS:
            loaded = dict(re.findall(r"(\S+) => (\S+)", read_output("ldd", self.prefix / "bin" / name)))
            for library in GCC_LIBRARIES:
                self.assertEqual(os.path.normpath(loaded[library]), f"{self.prefix}/lib/ternmq/{library}")
                self.assertIn(library.removesuffix("_s.so.1").removesuffix(".so.6"),
                              (self.prefix / "share/doc/ternmq/copyright").read_text())

    def test_the_programs_name_version_and_commit(self):
        commit = re.search(r'return "(.*)"', (BUILD / "deploy/package/commit.cc").read_text()).group(1)
        for name in PROGRAMS:
            self.assertEqual(read_output(self.prefix / "bin" / name, "--version"), f"{name} {VERSION} (commit {commit})\n")

    def test_the_changelog_begins_with_this_version(self):
        changelog = (self.prefix / "share/doc/ternmq/deploy/docs/changelog.md").read_text()
        self.assertEqual(re.search(r"^## (.*)$", changelog, re.MULTILINE).group(1), VERSION)

    def test_the_unit_names_installed_files(self):
        unit = (self.prefix / "lib/systemd/system/ternmq.service").read_text()
        self.assertIn(f"\nExecStart={self.prefix}/bin/ternmq ", unit)
        self.assertIn("\nType=notify\n", unit)
        self.assertTrue(os.path.isfile(re.search(r"^Documentation=.*file:(.*)$", unit, re.MULTILINE).group(1)))

    def test_the_manual_is_whole_and_its_links_work(self):
        manual = self.prefix / "share/doc/ternmq"
        self.assertEqual(list_files(manual / "deploy/docs"), list_files(TOP / "deploy/docs"))
        self.assertIn("Leon Sorokin", (manual / "broker/admin/page/vendor/uplot/LICENSE").read_text())
        for page in manual.rglob("*.md"):
            for link in LINK.findall(prose(page.read_text())):
                if "://" not in link:
                    target = (page.parent / link.partition("#")[0]).resolve()
                    self.assertTrue(target.exists() and target.is_relative_to(manual), f"{page}: {link}")

    def test_dashboards_and_rules(self):
        share = self.prefix / "share/ternmq"
        self.assertEqual(list_files(share / "grafana/dashboards"), list_files(TOP / "deploy/grafana/dashboards"))
        self.assertEqual(list_files(share / "prometheus"), ["alerts.rules.yml", "recording.rules.yml"])

    @needs("groff")
    def test_man_pages_render_and_have_the_options_of_help(self):
        for program, page in (("bin/ternmq", "man1/ternmq.1"), ("bin/ternctl", "man1/ternctl.1"),
                              ("sbin/ternmq-replace-mosquitto", "man8/ternmq-replace-mosquitto.8")):
            source = gzip.decompress((self.prefix / f"share/man/{page}.gz").read_bytes())
            done = subprocess.run(["groff", "-man", "-ww", "-Tascii", "-P-cbou"], input=source, capture_output=True, check=True)
            self.assertEqual(done.stderr, b"", page)
            section = re.search(r"^OPTIONS\n(.*?)^\S", done.stdout.decode(), re.MULTILINE | re.DOTALL).group(1)
            in_help = re.findall(r"^  (?:-\w,)?(--[\w-]+)", read_output(self.prefix / program, "--help"), re.MULTILINE)
            self.assertTrue(in_help)
            self.assertEqual(set(re.findall(r"^ {7}(?:-\w, )?(--[\w-]+)", section, re.MULTILINE)), set(in_help), page)

    def complete(self, program, *words):
        script = ('. "$0/share/bash-completion/completions/$1"; COMP_WORDS=("$0/bin/$1" "${@:2}"); COMP_CWORD=$(($# - 1)); '
                  '"_$1"; echo "${COMPREPLY[@]}"')
        return read_output("bash", "-c", script, self.prefix, program, *words).split()

    def test_completion(self):
        self.assertEqual(self.complete("ternctl", "sessions", "sh"), ["show"])
        self.assertEqual(self.complete("ternmq", "--c"), ["--config", "--check"])
        self.assertEqual(self.complete("ternmq", "--set", "node.data"), ["node.data_dir="])
        self.assertEqual(self.complete("ternmq", "--config", ""), [])


@needs("dpkg-query", "patchelf")
class Tarball(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = make_folder(cls)
        run_cpack(cls.folder, "TGZ")
        cls.prefix = cls.folder / f"ternmq-{VERSION}-linux-{os.uname().machine}"
        read_output("tar", "-C", cls.folder, "-xpf", f"{cls.prefix}.tar.gz")

    def test_it_is_one_folder_for_usr_local(self):
        self.assertEqual(sorted(path.name for path in self.prefix.iterdir()), ["bin", "lib", "sbin", "share"])
        self.assertEqual({oct(path.stat().st_mode & 0o7777) for path in self.prefix.rglob("*")}, {"0o644", "0o755"})
        self.assertIn("\nExecStart=/usr/local/bin/ternmq ", (self.prefix / "lib/systemd/system/ternmq.service").read_text())

    @needs("mosquitto_pub", "mosquitto_sub")
    def test_it_carries_a_message(self):
        carry_message(self.prefix, self.folder)

    def test_it_takes_only_glibc_from_the_system(self):
        glibc = {os.path.basename(path) for path in read_output("dpkg-query", "-L", "libc6").split()}
        loaded = dict(pair for name in PROGRAMS
                      for pair in re.findall(r"(\S+) => (\S+)", read_output("ldd", self.prefix / "bin" / name)))
        bundled = {name for name, path in loaded.items() if path.startswith(f"{self.prefix}/")}
        self.assertIn("libcrypto.so.3", bundled)
        self.assertEqual(bundled, set(loaded) - glibc)
        self.assertEqual(bundled, set(list_files(self.prefix / "lib/ternmq")))

    def test_every_library_has_its_licence_and_source_version(self):
        folder = self.prefix / "share/doc/ternmq/bundled"
        packages = re.findall(r"^([a-z]\S+) \d\S* \S+ \d\S*$", (folder / "README").read_text(), re.MULTILINE)
        owned = read_output("dpkg-query", "-L", *packages).split()
        self.assertEqual(set(list_files(self.prefix / "lib/ternmq")) - set(map(os.path.basename, owned)), GCC_LIBRARIES)
        texts = "".join((folder / f"{package}.copyright").read_text(errors="replace") for package in packages)
        cited = {name for name in re.findall(r"/usr/share/(common-licenses/[\w.-]*\w)", texts)
                 if os.path.exists(f"/usr/share/{name}")}
        self.assertIn("common-licenses/Apache-2.0", cited)
        self.assertLessEqual(cited, set(list_files(folder)))


@needs("dpkg-deb", "dpkg-shlibdeps", "file")
class Deb(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = make_folder(cls)
        run_cpack(cls.folder, "DEB", "-D", "CPACK_DEBIAN_COMPRESSION_TYPE=none")
        cls.deb = cls.folder / f"ternmq_{VERSION}_{read_output('dpkg', '--print-architecture').strip()}.deb"

    def list_members(self, option):
        with subprocess.Popen(["dpkg-deb", option, self.deb], stdout=subprocess.PIPE) as process:
            with tarfile.open(fileobj=process.stdout, mode="r|") as archive:
                members = {member.name.removeprefix("./"): member for member in archive}
            process.stdout.read()
        return members

    def test_control_data(self):
        self.assertEqual(read_output("dpkg-deb", "-f", self.deb, "Package", "Version"), f"Package: ternmq\nVersion: {VERSION}\n")
        depends = {each.split()[0] for each in read_output("dpkg-deb", "-f", self.deb, "Depends").split(",")}
        self.assertLessEqual({"adduser", "ca-certificates", "libc6"}, depends)
        self.assertTrue(any(name.startswith("librocksdb") for name in depends), depends)
        self.assertEqual([name for name in depends if name.endswith("-dev") or name.startswith("libstdc++")], [])
        self.assertEqual({name: member.mode for name, member in self.list_members("--ctrl-tarfile").items() if member.isfile()},
                         {"control": 0o644, "md5sums": 0o644, "conffiles": 0o644, "triggers": 0o644,
                          "postinst": 0o755, "prerm": 0o755, "postrm": 0o755})
        # CPack adds this for the private libraries, which do not need it.
        self.assertRegex(read_output("dpkg-deb", "--info", self.deb, "triggers"), r"\A(#.*\n)*activate-noawait ldconfig\s*\Z")

    def test_contents_and_modes(self):
        members = self.list_members("--fsys-tarfile")
        for name, member in members.items():
            executable = member.isdir() or name.startswith(("usr/bin/", "usr/sbin/"))
            self.assertEqual((member.uid, member.gid, member.mode), (0, 0, 0o755 if executable else 0o644), name)
        files = {name for name, member in members.items() if not member.isdir()}
        self.assertEqual({f"/{name}" for name in files if not name.startswith("usr/")},
                         set(read_output("dpkg-deb", "-I", self.deb, "conffiles").split()))
        self.assertLessEqual({*(f"usr/bin/{name}" for name in PROGRAMS), "usr/lib/systemd/system/ternmq.service",
                              "usr/share/doc/ternmq/copyright", "usr/share/man/man1/ternmq.1.gz"}, files)

    def boot(self, systemd=True):
        """A scratch machine with an empty dpkg database. Calls that would reach systemd are written to /calls."""
        skip_unless_possible()
        machine = ScratchMachine(self, "machine", [str(BUILD / "bin/ternmq"), str(BUILD / "bin/ternctl")])
        shutil.copy(self.deb, machine.root / "ternmq.deb")
        machine.run("touch /calls; mkdir -p /dpkg/{info,updates}; touch /dpkg/status")
        if systemd:
            machine.run("mkdir -p /run/systemd/system")
        machine.add_stand_in("dpkg-here", 'DPKG_ADMINDIR=/dpkg dpkg --force-depends --force-unsafe-io "$@"')
        machine.add_stand_in("systemctl", 'case $* in *is-enabled*) test -e /mosquitto-is-enabled ;; esac')
        machine.add_stand_in("deb-systemd-invoke", 'echo "$1" >> /calls')
        machine.add_stand_in("deb-systemd-helper", '[ "$1" = update-state ] || echo "$1" >> /calls')
        return machine

    def take_calls(self, machine):
        return machine.run("cat /calls; : > /calls").split()

    def test_install_upgrade_remove_and_purge(self):
        machine = self.boot()
        machine.run("dpkg-here -i /ternmq.deb")
        self.assertEqual(self.take_calls(machine), ["enable", "start"])
        modes = "stat -c '%U:%G %a' /etc/ternmq/ternmq.yaml /etc/ternmq/passwd /var/lib/ternmq"
        self.assertEqual(machine.run(modes), "root:ternmq 640\nroot:ternmq 640\nternmq:ternmq 700\n")
        self.assertIn("ExecStart=/usr/bin/ternmq ", machine.run("cat /usr/lib/systemd/system/ternmq.service"))
        machine.run("setpriv --reuid ternmq --regid ternmq --init-groups ternctl config check /etc/ternmq/ternmq.yaml")

        kept = "/etc/ternmq/ternmq.yaml /etc/default/ternmq /etc/ternmq/passwd /var/lib/ternmq/data"
        machine.run(f"echo '# mine' | tee -a {kept} /etc/ternmq/tls.key; chown nobody /var/lib/ternmq")
        for command, calls in (("-i /ternmq.deb", ["restart"]), ("-r ternmq", ["stop"])):
            machine.run(f"dpkg-here {command}")
            self.assertEqual(self.take_calls(machine), calls)
            self.assertEqual(machine.run(f"tail -qn1 {kept}"), "# mine\n" * 4)
            self.assertEqual(machine.run(modes), "root:ternmq 640\nroot:ternmq 640\nnobody:ternmq 700\n")
        machine.run("test ! -e /usr/bin/ternmq; dpkg-here -P ternmq; test ! -e /var/lib/ternmq; test ! -e /etc/default/ternmq")
        self.assertEqual(self.take_calls(machine), ["purge"])
        self.assertEqual(machine.run("ls /etc/ternmq"), "tls.key\n")

    @needs("socat")
    def test_the_service_is_not_started_against_another_broker(self):
        machine = self.boot()
        with Program(machine.command("exec socat TCP-LISTEN:1883,bind=127.0.0.1,fork /dev/null")):
            machine.wait_until("ss -Hltn | grep :1883")
            self.assertIn("because port 1883 is in use", machine.run("dpkg-here -i /ternmq.deb"))
        machine.wait_until("! ss -Hltn | grep :1883")
        self.assertIn("because mosquitto.service is enabled",
                      machine.run("touch /mosquitto-is-enabled; /dpkg/info/ternmq.postinst configure"))
        self.assertEqual(self.take_calls(machine), [])

    @needs("socat")
    def test_in_a_chroot_the_service_is_enabled_but_not_started(self):
        machine = self.boot(systemd=False)
        with Program(machine.command("exec socat TCP-LISTEN:1883,bind=127.0.0.1,fork /dev/null")):
            machine.wait_until("ss -Hltn | grep :1883")
            machine.run("dpkg-here -i /ternmq.deb; id ternmq")
        self.assertEqual(self.take_calls(machine), ["enable"])
        self.assertIn("because mosquitto.service is enabled",
                      machine.run("touch /mosquitto-is-enabled; /dpkg/info/ternmq.postinst configure"))
        machine.run(f"rm /mosquitto-is-enabled; /dpkg/info/ternmq.postinst configure {VERSION}; dpkg-here -r ternmq")
        self.assertEqual(self.take_calls(machine), [])


class Release(unittest.TestCase):
    def test_an_unknown_argument_gets_the_usage(self):
        done = subprocess.run([TOP / "tools/release", "tarball", "armhf"], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("Usage: tools/release", done.stderr)


@needs("git")
class Commit(unittest.TestCase):
    def setUp(self):
        self.folder = make_folder(type(self))
        self.clone, self.output = self.folder / "clone", self.folder / "commit.cc"
        (self.clone / "deploy/package").mkdir(parents=True)
        (self.clone / "deploy/package/archive_commit.txt").write_text("$Format:%H$\n")
        shutil.copy(TOP / ".gitattributes", self.clone)
        self.git("init")

    def git(self, *arguments):
        return read_output("git", "-C", self.clone, "-c", "user.name=test", "-c", "user.email=test@example.org", *arguments,
                           env={"GIT_CONFIG_GLOBAL": "/dev/null"})

    def commit(self):
        self.git("add", ".")
        self.git("commit", "--allow-empty", "-m", "change")
        return self.git("rev-parse", "HEAD")[:12]

    def detect(self, source, variable=""):
        read_output("cmake", f"-DSOURCE={source}", f"-DOUTPUT={self.output}", "-P", TOP / "deploy/package/write_commit.cmake",
                    env={"TERN_COMMIT": variable})
        return re.search(r'return "(.*)"', self.output.read_text()).group(1)

    def test_it_follows_the_clone_and_archives(self):
        self.assertEqual(self.detect(self.clone), "unknown")
        first = self.commit()
        self.assertEqual(self.detect(self.clone), first)
        os.utime(self.output, (0, 0))
        (self.clone / "untracked").touch()
        self.assertEqual(self.detect(self.clone, "abcdef"), first)
        self.assertEqual(self.output.stat().st_mtime, 0, "an unchanged commit must not be compiled again")
        second = self.commit()
        self.assertEqual(self.detect(self.clone), second)
        (self.clone / "untracked").write_text("changed")
        self.assertEqual(self.detect(self.clone), second + "-dirty")

        # Both lie inside a repository that is not theirs.
        archive, copy = self.clone / "archive", self.clone / "copy"
        self.git("archive", "--prefix=archive/", "-o", self.folder / "source.tar", first)
        read_output("tar", "-C", self.clone, "-xf", self.folder / "source.tar")
        self.assertEqual(self.detect(archive), first)
        shutil.copytree(self.clone / "deploy", copy / "deploy")
        self.assertEqual(self.detect(copy), "unknown")
        # tools/release names the commit, because git is missing in its roots.
        (copy / ".git").write_text("gitdir: /missing\n")
        self.assertEqual(self.detect(copy, first + "-dirty"), first + "-dirty")
        self.assertEqual(self.detect(copy, "0123456789abcdef"), "0123456789ab")
        self.assertEqual(self.detect(copy, 'no "commit"'), "unknown")


if __name__ == "__main__":
    main()
