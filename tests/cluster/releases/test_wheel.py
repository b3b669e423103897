"""
The wheel has the C library inside, and all that this needs.

Most tests pack the library of this build. With AREG_TEST_SLOW=1, pip also compiles it, and the wheel is used in a bare
Debian, which needs root and Debian's mirror.
"""

import base64
import csv
import hashlib
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import unittest
import zipfile

import debian
import harness
from harness import SOURCE_DIR, slow

PYTHON_DIR = SOURCE_DIR / "python"
LIBRARY = harness.BIN_DIR.parent / "lib" / "libareg.so.0"


# Writes and reads an encrypted value, and prints the files that the process has loaded.
PROGRAM = """
with areg.Client(values="app.values") as client:
    client["secret"] = bytes(100_000)
    assert client["secret"] == bytes(100_000)
{then}
print(open("/proc/self/maps").read())
"""

cluster = harness.Cluster(3, "rs:3,2", name="wheel", sync="none", secure=True)


def run(*command: object, **variables: object) -> subprocess.CompletedProcess[bytes]:
    settings = [f"{name}={value}" for name, value in variables.items()]
    words = ["env", "-u", "LD_LIBRARY_PATH", "PIP_NO_INDEX=1", "PIP_NO_CACHE_DIR=1", *settings, *map(str, command)]
    return harness.run(words, cluster.seeds, seconds_max=300, cwd=cluster.dir)


def pip_install(source: object, name: str, **variables: object) -> pathlib.Path:
    """Returns the new folder with the package."""
    harness.must(run(sys.executable, "-m", "pip", "install", "--target", cluster.dir / name, source, **variables))
    return cluster.dir / name


def loaded_by(site: pathlib.Path, first: str = "", then: str = "", **variables: object) -> set[pathlib.Path]:
    """The libraries that PROGRAM loads with the package in `site`."""
    program = f"{first}\nimport areg" + PROGRAM.format(then=then)
    maps = harness.must(run(sys.executable, "-c", program, PYTHONPATH=site, **variables)).stdout.decode()
    return set(map(pathlib.Path, re.findall(r" (/.*[.]so[.\d]*)$", maps, re.MULTILINE)))


def setUpModule() -> None:
    unittest.enterModuleContext(cluster)
    harness.must(run(harness.program("areg-reconfig"), "keygen", "--values", "app.values"))


class Packed(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        built = harness.must(run(sys.executable, PYTHON_DIR / "backend.py", cluster.dir, AREG_WHEEL_LIBRARY=LIBRARY))
        cls.wheel = pathlib.Path(built.stdout.decode().strip())
        cls.site = pip_install(cls.wheel, "packed").resolve()
        cls.lib = cls.site / "areg" / "lib"

    def test_the_record_lists_every_file_with_its_digest(self) -> None:
        with zipfile.ZipFile(self.wheel) as archive:
            files = {name: archive.read(name) for name in archive.namelist()}
        (record,) = [name for name in files if name.endswith(".dist-info/RECORD")]
        listed = list(csv.reader(files.pop(record).decode().splitlines()))
        expected = [[record, "", ""]]
        for name, content in files.items():
            digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
            expected.append([name, f"sha256={digest}", str(len(content))])
        self.assertCountEqual(listed, expected)

    def test_the_tag_names_the_newest_glibc_that_is_needed(self) -> None:
        versions = harness.must(run("readelf", "--version-info", *self.lib.iterdir())).stdout.decode()
        minors = re.findall(r"Name: GLIBC_2[.](\d+)", versions) + ["36"] * ("GLIBC_ABI_DT_RELR" in versions)
        tag = f"py3-none-manylinux_2_{max(map(int, minors))}_{platform.machine()}"
        self.assertTrue(self.wheel.name.endswith(f"-{tag}.whl"), self.wheel)
        self.assertIn(f"Root-Is-Purelib: false\nTag: {tag}\n", next(self.site.glob("*.dist-info/WHEEL")).read_text())

    def test_the_licences_of_the_libraries_are_inside(self) -> None:
        (licences,) = self.site.glob("*.dist-info/licenses")
        self.assertIn("\nLicense: Apache-2.0\n", (licences.parent / "METADATA").read_text())
        for name in ("libconfig", "libisal", "libsodium", "libssl", "libxxhash", "libmsgpack"):
            self.assertTrue(list(licences.glob(f"{name}*/copyright")), name)
            self.assertIn(name, (licences / "SOURCES").read_text())
        self.assertIn("LESSER GENERAL PUBLIC LICENSE", (licences / "common-licenses" / "LGPL-2.1").read_text())

    def test_each_cipher_works_with_no_library_of_the_system_but_the_c_runtime(self) -> None:
        ciphers = {"openssl": "areg-libcrypto"}
        if cluster.status()["s1"]["status"]["security"]["cipher"] == "ipsec-mb":
            ciphers["ipsec-mb"] = "areg-libIPSec_MB"
        for cipher, file in ciphers.items():
            loaded = loaded_by(self.site, AREG_CIPHER=cipher)
            self.assertIn(file, [path.name.split(".")[0] for path in loaded if path.parent == self.lib])
            foreign = [path.name for path in loaded if path.parent != self.lib]
            self.assertNotRegex(" ".join(foreign), "libareg|libconfig|libisal|libsodium|libIPSec")

    def test_python_keeps_its_own_libcrypto_whichever_is_loaded_first(self) -> None:
        use = "import ssl; ssl.create_default_context()"
        share = "import os, sys; sys.setdlopenflags(os.RTLD_NOW | os.RTLD_GLOBAL)\n"
        for order in ({"first": use}, {"first": share + use}, {"then": use}):
            loaded = loaded_by(self.site, AREG_CIPHER="openssl", **order)
            is_ours = [path.parent == self.lib for path in loaded if "libcrypto" in path.name]
            self.assertCountEqual(is_ours, [True, False], order)

    def test_the_own_libcrypto_loads_no_modules_of_the_system(self) -> None:
        settings = cluster.dir / "openssl.cnf"
        settings.write_text("openssl_conf = a\n[a]\nproviders = b\n[b]\nlegacy = c\n[c]\nactivate = 1\n")
        without_ssl = "import sys; sys.modules['ssl'] = sys.modules['_hashlib'] = None"
        loaded = loaded_by(self.site, without_ssl, AREG_CIPHER="openssl", OPENSSL_CONF=settings)
        self.assertNotIn("legacy.so", [path.name for path in loaded])

    def test_the_variable_comes_first_then_the_own_library_then_the_systems(self) -> None:
        def chosen(site: pathlib.Path, **variables: object) -> list[pathlib.Path]:
            loaded = loaded_by(site, LD_LIBRARY_PATH=LIBRARY.parent, **variables)
            return [path for path in loaded if path.name.startswith("libareg.")]

        self.assertEqual(chosen(self.site, AREG_LIBRARY=LIBRARY), [LIBRARY.resolve()])
        self.assertEqual(chosen(self.site), [self.lib / LIBRARY.name])
        broken = cluster.dir / "broken"
        shutil.copytree(self.site, broken, ignore=shutil.ignore_patterns("areg-lib*"))
        self.assertEqual(chosen(broken), [LIBRARY.resolve()])
        missing = run(sys.executable, "-c", "import areg", PYTHONPATH=self.site, AREG_LIBRARY="/nowhere")
        self.assertRegex(missing.stderr, rb"ImportError: .*/nowhere.*unset \$AREG_LIBRARY")


class WithoutTools(unittest.TestCase):
    def build(self, **variables: object) -> tuple[str, bytes]:
        """As pip does it. Returns the wheel's name, and the messages."""
        program = "import backend; print(backend.build_wheel('.'))"
        built = harness.must(run(sys.executable, "-c", program, PYTHONPATH=PYTHON_DIR, **variables))
        return built.stdout.decode().strip(), built.stderr

    def test_without_a_compiler_the_package_is_pure_and_its_import_names_a_way_forward(self) -> None:
        wheel, messages = self.build(CC="/bin/false")
        self.assertRegex(wheel, "-py3-none-any.whl$")
        self.assertIn(b"cannot include the C library", messages)
        self.assertIn(LIBRARY.resolve(), loaded_by(cluster.dir / wheel, LD_LIBRARY_PATH=LIBRARY.parent))
        imported = run(sys.executable, "-c", "import areg", PYTHONPATH=wheel)
        if imported.returncode != 0:  # This machine may have areg installed.
            self.assertRegex(imported.stderr, b"ImportError: .*wheel.*scripts/setup.sh")

    def test_without_patchelf_the_wheel_is_for_this_machine_only(self) -> None:
        wheel, messages = self.build(AREG_WHEEL_LIBRARY=LIBRARY, PATH="/nowhere")
        self.assertRegex(wheel, f"-py3-none-linux_{platform.machine()}.whl$")
        self.assertIn(b"cannot include the dependencies", messages)
        site = pip_install(wheel, "alone").resolve()
        self.assertIn(site / "areg" / "lib" / LIBRARY.name, loaded_by(site))

    def test_a_wheel_for_other_machines_is_complete_or_not_made(self) -> None:
        for variables in ({"CC": "/bin/false"}, {"AREG_WHEEL_LIBRARY": LIBRARY, "PATH": "/nowhere"}):
            refused = run(sys.executable, PYTHON_DIR / "backend.py", cluster.dir, **variables)
            self.assertEqual((refused.returncode, refused.stdout), (1, b""))
            self.assertIn(b"scripts/setup.sh", refused.stderr)


@slow
class Compiled(unittest.TestCase):
    def check(self, source: object, name: str) -> None:
        site = pip_install(source, name, CMAKE_C_COMPILER_LAUNCHER=shutil.which("ccache") or "").resolve()
        loaded = loaded_by(site, AREG_CIPHER="openssl")
        self.assertLessEqual({site / "areg/lib/libareg.so.0", site / "areg/lib/areg-libcrypto.so.3"}, loaded)

    def test_the_folder_brings_the_library(self) -> None:
        self.check(PYTHON_DIR, "folder")

    def test_an_sdist_brings_the_library(self) -> None:
        program = "import backend; print(backend.build_sdist('.'))"
        sdist = harness.must(run(sys.executable, "-c", program, PYTHONPATH=PYTHON_DIR)).stdout.decode().strip()
        self.check(cluster.dir / sdist, "sdist")

    @unittest.skipUnless((SOURCE_DIR / ".git").exists(), "this is no git checkout")
    def test_a_git_url_brings_the_library(self) -> None:
        self.check(f"git+{SOURCE_DIR.resolve().as_uri()}#subdirectory=python", "git")


@slow
class BareDebian(unittest.TestCase):
    # What the fragments at the end of the page take for granted.
    BEFORE_FRAGMENTS = "import contextlib; client = other = areg.Client(); client['users/ann/age'] = b'1'\n"
    BEFORE_OBJECTS = "import shutil; client = areg.Client(pool='objects')\n"

    def test_the_wheel_is_all_that_the_examples_of_the_page_need(self) -> None:
        secured = self.enterContext(harness.Cluster(name="bare", secure=True, transactional=True, objects=True))
        system = debian.Debian(secured.dir / "root")
        system.install("python3", "python3-venv")
        home = system.root / "root"
        harness.must(run(sys.executable, PYTHON_DIR / "backend.py", home))
        shutil.copy(secured.dir / "admin.secret", home / "web.secret")
        harness.must(run(harness.program("areg-reconfig"), "keygen", "--values", home / "web.values"))

        page = (SOURCE_DIR / "docs/use/python.md").read_text()
        commands, examples, fragments = (
            re.findall(rf"```{language}\n(.*?)```", page, re.DOTALL) for language in ("sh", "python", "py")
        )
        (install,) = (each for each in commands if ".whl" in each)
        fragments = [self.BEFORE_OBJECTS + each if "list_objects" in each else each for each in fragments]
        program = "".join([*examples, self.BEFORE_FRAGMENTS, *fragments])
        (home / "page.py").write_text(re.sub('"tcp://h1:.*?"', f'"{secured.seed("s1")}"', program))
        script = f"""
            cd
            test -z "$(command -v cc gcc cmake areg; ldconfig -p | grep -E 'lib(areg|isal|sodium|config|IPSec)')"
            python3 -m venv venv
            . venv/bin/activate
            PIP_NO_INDEX=1 PIP_QUIET=1 {install}
            export AREG_SEEDS={secured.seed("s1")} AREG_SECURITY_SECRET=web.secret AREG_SECURITY_VALUES=web.values
            AREG_OBJECT_POOL=objects python page.py
            AREG_CIPHER=openssl python -c 'import areg; print(areg.Client()["greeting"])'
        """
        printed = harness.must(system.run(script)).stdout.decode().splitlines()
        shown = ["b'hello' True [b'greeting']", *re.findall(r"# prints (.*)", page)]
        self.assertEqual(printed[: len(shown)], shown)
        self.assertEqual(printed[-1], "b'hello!'")
        self.assertTrue(harness.must(secured.areg("get", "greeting")).stdout.startswith(b"aregenc"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
