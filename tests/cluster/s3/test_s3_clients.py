"""
Real S3 clients with their default settings, over HTTP and TLS.

These are Debian's versions. AREG_TEST_SLOW=1 adds the newest versions from conda-forge, with more data.
"""

import json
import pathlib
import shutil
import subprocess
import sys
import unittest

import harness
from harness import IS_SLOW, must
from s3_harness import MIB, REGION, S3Test, Users, chance, etag, in_parallel, new_cluster, statement

# Each client has its own environment, because shared dependencies would hold some of them back.
PACKAGES = {"aws": ["awscli"], "mc": ["minio-client", "minio-server"],
            "duckdb": ["python-duckdb", "duckdb-extension-httpfs"]}


def content(folder):
    return {str(path.relative_to(folder)): etag(path.read_bytes()) for path in folder.rglob("*") if path.is_file()}


def install(client):
    """From conda-forge; returns the folder of its programs."""
    return harness.conda_programs(client, *PACKAGES.get(client, [client]))


class ClientTest(S3Test):
    def setUp(self):
        self.home = self.enterContext(harness.Workspace("s3-client")).dir
        self.source = self.home / "source"
        (self.source / "folder").mkdir(parents=True)

    def write(self, sizes):
        for name, size in sizes.items():
            (self.source / name).write_bytes(chance.randbytes(size))

    def bin_dir(self, client):
        return pathlib.Path("/usr/bin")

    def run_client(self, client, *arguments, program=None, **variables):
        """The client inherits no variable and no settings file, so it can reach only this gateway."""
        variables |= {"HOME": self.home, "PATH": "/usr/bin:/bin", "LANG": "C.UTF-8", "AWS_DEFAULT_REGION": REGION,
                      "AWS_ACCESS_KEY_ID": self.s3.user["access_key"], "AWS_EC2_METADATA_DISABLED": "true",
                      "AWS_SECRET_ACCESS_KEY": self.s3.user["secret_key"]}
        command = [self.bin_dir(client) / (program or client), *arguments]
        return must(subprocess.run(command, env=variables, cwd=self.home, input=b"", capture_output=True, timeout=300,
                                   preexec_fn=harness._end_with_parent))

    def trust(self, flag):
        return [flag, self.gateway.certificate] if self.gateway.certificate else []

    def aws(self, *arguments):
        self.run_client("aws", "--endpoint-url", self.gateway.endpoint, *self.trust("--ca-bundle"), "s3", *arguments)

    def rclone(self, *arguments):
        (self.home / ".rclone.conf").write_text(
            f"[s3]\ntype = s3\nprovider = Other\nendpoint = {self.gateway.endpoint}\nregion = {REGION}\n"
            "access_key_id = {access_key}\nsecret_access_key = {secret_key}\n".format(**self.s3.user))
        self.assertNotIn(b"ERROR", self.run_client("rclone", *self.trust("--ca-cert"), *arguments).stderr)

    def restic(self, *arguments):
        repository = f"s3:{self.gateway.endpoint}/{self.bucket}"
        self.run_client("restic", "-r", repository, *self.trust("--cacert"), *arguments, RESTIC_PASSWORD="test")

    def s3cmd(self, *arguments):
        flags = "--host", self.gateway.address, "--host-bucket", self.gateway.address, "--region", REGION
        result = self.run_client("s3cmd", *flags, *self.trust("--ca-certs") or ["--no-ssl"], *arguments)
        self.assertNotIn(b"MD5", result.stderr)

    def library(self, name):
        script = pathlib.Path(__file__).resolve().with_name("s3_libraries.py")
        variables = {"SSL_CERT_FILE": self.gateway.certificate} if self.gateway.certificate else {}
        self.run_client(name, "-I", script, name, self.gateway.endpoint, self.bucket, program="python3", **variables)

    def tearDown(self):
        # A client's retries would hide these errors. 501 is a proper answer, which "s3cmd info" gets.
        self.assertEqual(self.gateway.metric('requests_total.*status="50[^1]'), 0, self.gateway.log()[-4000:])


class Debian(ClientTest):
    has_tls = False
    file_count = 5
    large_bytes = 16 * MIB  # s3cmd sends parts above 15 MiB.

    def setUp(self):
        super().setUp()
        self.start(tls=self.has_tls)
        self.url = f"s3://{self.bucket}/"
        self.write({"empty": 0, "large": self.large_bytes, "a b+&<é%20": 300_000})
        self.write({f"folder/{i}": chance.randrange(5000) for i in range(self.file_count)})
        if IS_SLOW:
            self.addCleanup(self.areg, "collect", "--now")

    def assert_copied(self, folder="copy"):
        self.assertEqual(content(self.home / folder), content(self.source))

    def test_aws_syncs_a_folder_up_across_and_down(self):
        for source, target in ("source", self.url + "a"), (self.url + "a", self.url + "b"), (self.url + "b", "copy"):
            self.aws("sync", source, target)
        self.assert_copied()

    def test_rclone_syncs_checks_and_purges_a_folder(self):
        remote = f"s3:{self.bucket}"
        self.rclone("sync", "source", remote)
        (self.source / "folder/0").unlink()
        (self.source / "folder/1").touch()  # rclone stores the new time by a copy onto the same key.
        self.rclone("sync", "source", remote)
        self.rclone("check", "source", remote)
        self.rclone("sync", remote, "copy")
        self.assert_copied()
        self.rclone("purge", remote)
        self.s3.head(self.bucket).expect(404)

    def test_restic_makes_a_backup_that_passes_its_check(self):
        self.restic("init")
        self.restic("backup", "source")
        self.restic("check", "--read-data")
        if IS_SLOW:
            self.restic("restore", "latest", "--target", "copy")
            self.assert_copied("copy/source")

    def test_restic_needs_only_the_right_to_append_and_a_policy_for_its_locks(self):
        self.start(users=Users(self.home / "users.conf", {"alice": ["--create-buckets"], "backup": ["--append", "*"]}),
                   tls=self.has_tls)
        locks = statement("DeleteObject", f"{self.bucket}/locks/*", Principal={"AWS": "arn:aws:iam:::user/backup"})
        self.s3.put(self.bucket, json.dumps({"Statement": locks}).encode(), {"policy": ""}).expect(204)
        self.s3 = self.gateway.client("backup")
        self.restic("init")
        self.restic("backup", "source/folder")
        self.assertEqual(self.gateway.metric('requests_total.*status="403'), 0, self.gateway.log())

    def test_s3cmd_syncs_copies_describes_and_removes_a_bucket(self):
        self.s3cmd("sync", "source/", self.url)
        self.s3cmd("sync", self.url, "copy/")
        self.assert_copied()
        (self.home / ".s3cfg").write_text("[default]\naccess_key = {access_key}\nsecret_key = {secret_key}\n"
                                          "multipart_copy_chunk_size_mb = 5\n".format(**self.s3.user))
        self.s3cmd("cp", self.url + "large", self.url + "key")
        self.assertIn("-", self.assert_holds((self.source / "large").read_bytes()).headers["etag"])
        self.s3cmd("info", self.url, self.url + "large")
        self.s3cmd("rb", "--recursive", "--force", self.url)
        self.s3.head(self.bucket).expect(404)

    def test_boto3_transfers_objects_and_presigns_urls(self):
        self.library("boto3")


@harness.slow
class DebianTls(Debian):
    has_tls = True


@unittest.skipUnless(IS_SLOW, "installs clients from conda-forge; set AREG_TEST_SLOW=1")
class Newest(Debian):
    file_count = 1100  # A page of a listing has 1,000 keys.
    large_bytes = 210 * MIB  # rclone sends parts above 200 MiB.

    def bin_dir(self, client):
        return install(client)

    def test_pyarrow_writes_moves_and_reads_parquet(self):
        self.library("pyarrow")

    def test_duckdb_writes_and_queries_a_partitioned_table(self):
        self.library("duckdb")

    def test_the_sdk_for_javascript_presigns_uploads(self):
        packages = [f"@aws-sdk/{name}" for name in ("client-s3", "s3-request-presigner", "s3-presigned-post")]
        must(harness.run(["npm", "install", "--ignore-scripts", "--prefix", self.home, *packages], seconds_max=900))
        script = shutil.copy(pathlib.Path(__file__).with_name("presign.mjs"), self.home)
        variables = {"NODE_EXTRA_CA_CERTS": self.gateway.certificate} if self.gateway.certificate else {}
        self.run_client("nodejs", script, self.gateway.endpoint, self.bucket, program="node", **variables)
        self.assert_holds(b"by a link", f"{self.bucket}/link")
        self.assert_holds(b"by a form", f"{self.bucket}/in/form")


class NewestTls(Newest):
    has_tls = True


class Changes(ClientTest):
    def test_rclone_needs_no_retry_while_a_host_is_added_another_is_killed_and_the_code_changes(self):
        cluster = self.enterContext(new_cluster(5, "rs:5,3", shards=64 if IS_SLOW else 2))
        self.start(cluster=cluster)
        sizes = {f"folder/{i}": 1000 if i % 5 else 300_000 for i in range(200 if IS_SLOW else 20)}
        sizes["large"] = (30 if IS_SLOW else 6) * MIB
        flags = f"s3:{self.bucket}", "--retries=1", "--low-level-retries=1", "--s3-upload-cutoff=5M"
        round_count, is_changing = 0, True

        def sync():
            nonlocal round_count
            while is_changing:
                self.write(sizes)
                self.rclone("sync", "source", *flags)
                self.rclone("check", "--download", "source", *flags)
                round_count += 1

        def await_writes():
            puts = "requests_total.*PutObject"
            goal = self.gateway.metric(puts) + len(sizes) // 2
            harness.wait_until(lambda: self.gateway.metric(puts) > goal, 60, "rclone writes")

        def change():
            nonlocal is_changing
            try:
                await_writes()
                must(cluster.reconfig("host", "add", *cluster.add_hosts("s6"), seconds_max=300))
                await_writes()
                cluster.kill("s2")
                await_writes()
                must(cluster.reconfig("host", "remove", "s2", seconds_max=300))
                must(cluster.reconfig("pool", "set", "objects", "--code", "rs:4,2", seconds_max=300))
                await_writes()
            finally:
                is_changing = False

        in_parallel(sync, change)
        pools = json.loads(must(cluster.reconfig("pool", "list", "--json")).stdout)["pools"]
        self.assertIn(("objects", "rs:4,2"), [(pool["name"], pool["code"]) for pool in pools])
        print(f"{round_count} rounds, {self.gateway.metric('requests_total'):.0f} requests", file=sys.stderr)


if __name__ == "__main__":
    harness.main()
