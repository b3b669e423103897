"""
A move from a real MinIO and back, with its client mc. Both come from conda-forge.

MinIO would contact its makers, so the test runs in a network namespace that has only loopback.
"""

import json
import os
import subprocess
import sys
import time
import types

import harness
from harness import must
from s3.test_s3_clients import install
from s3_harness import LARGE, MIB, Client, Gateway, S3Test, chance, etag, in_parallel, statement

OBJECT_COUNT = 10_000
KEYS = {"access_key": "minio-test", "secret_key": "minio-test"}
HEADERS = "content-type", "cache-control", "content-disposition", "x-amz-meta-number", "x-amz-meta-mc-attrs"


def for_each(call, items):
    return sum(in_parallel(*(lambda i=i: [call(item) for item in items[i::4]] for i in range(4))), [])


class Move(S3Test):
    def setUp(self):
        self.start()
        self.home = self.enterContext(harness.Workspace("s3-minio")).dir
        self.minio = self.start_minio()
        address = "http://{access_key}:{secret_key}@{}".format
        self.variables = {"HOME": self.home, "PATH": "/usr/bin:/bin",
                          "MC_HOST_minio": address(self.minio.gateway.address, **KEYS),
                          "MC_HOST_areg": address(self.gateway.address, **self.s3.user)}

    def start_minio(self):
        server = types.SimpleNamespace(address=f"127.0.0.1:{harness.free_port()}", trust=None)
        server.connect, server.send = (types.MethodType(each, server) for each in (Gateway.connect, Gateway.send))
        variables = {"MINIO_ROOT_USER": KEYS["access_key"], "MINIO_ROOT_PASSWORD": KEYS["secret_key"],
                     "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "HOME": self.home}
        command = [install("mc") / "minio", "server", "--quiet", "--address", server.address, self.home / "data"]
        process = self.enterContext(subprocess.Popen(command, env=variables, preexec_fn=harness._end_with_parent))
        self.addCleanup(process.kill)

        def has_bucket():
            try:
                return Client(server, KEYS).put("source").status == 200
            except ConnectionError:
                return False

        harness.wait_until(has_bucket, 60, "MinIO serves")
        return Client(server, KEYS)

    def try_mc(self, *arguments, program=None):
        command = [program or install("mc") / "mc", "--quiet", *arguments]
        return subprocess.run(command, env=self.variables, capture_output=True, timeout=1800)

    def mc(self, *arguments):
        result = must(self.try_mc(*arguments))
        self.assertEqual(result.stderr, b"")
        return result.stdout

    def test_a_mirror_to_the_gateway_and_back_keeps_content_and_metadata(self):
        def put(number):
            data = LARGE * 15 if number == 0 else chance.randbytes(MIB if number % 500 == 0 else number % 3000)
            headers = dict(zip(HEADERS, (f"text/x-{number}", "max-age=1", "inline", number, "mode:420/mtime:1")))
            self.minio.put(f"source/{keys[number]}", data, headers=headers).expect()

        def view(client, bucket):
            replies = for_each(lambda key: client.get(f"{bucket}/{key}").expect(), keys)
            return [(etag(reply.body), *map(reply.headers.get, HEADERS)) for reply in replies]

        keys = [f"folder {number % 30}/é+{number}" for number in range(OBJECT_COUNT)]
        for_each(put, range(OBJECT_COUNT))
        self.mc("anonymous", "set", "download", "minio/source/folder 1/")
        self.mc("mb", "minio/back")
        for source, target in ("minio/source", f"areg/{self.bucket}"), (f"areg/{self.bucket}", "minio/back"):
            started = time.monotonic()
            self.mc("mirror", "--preserve", source, target)
            print(f"to {target} in {time.monotonic() - started:.0f} s", file=sys.stderr)
            self.assertEqual(self.mc("diff", source, target), b"")
        expected = view(self.minio, "source")
        self.assertTrue(view(self.s3, self.bucket) == expected and view(self.minio, "back") == expected)

    def test_mc_sets_public_prefixes_tags_and_rules(self):
        def status(method, path):
            return self.gateway.unsigned(method, f"/{self.bucket}{path}").status

        bucket = f"areg/{self.bucket}"
        self.s3.put(f"{self.bucket}/down/a", b"a").expect()
        for right, prefix in ("download", "down/"), ("upload", "up/"), ("public", "both/"):
            self.mc("anonymous", "set", right, f"{bucket}/{prefix}")
            self.assertIn(right.encode(), self.mc("anonymous", "get", f"{bucket}/{prefix}"))
        self.assertEqual([status("GET", path) for path in ("/down/a", "/up/a", "/a", "")], [200, 403, 403, 403])
        self.assertEqual([status("PUT", path) for path in ("/down/a", "/up/a", "/both/a")], [403, 200, 200])
        self.mc("anonymous", "set", "none", f"{bucket}/down/")
        self.assertEqual(status("GET", "/down/a"), 403)
        for path in bucket, f"{bucket}/down/a":
            self.mc("tag", "set", path, "a=1&b=2")
            self.assertEqual(json.loads(self.mc("--json", "tag", "list", path))["tagset"], {"a": "1", "b": "2"})
        for prefix in "logs/", "tmp/":
            self.mc("ilm", "rule", "add", "--prefix", prefix, "--expire-days", "30", bucket)
        self.assertEqual(len(json.loads(self.mc("ilm", "rule", "export", bucket))["Rules"]), 2)

    def test_mc_anonymous_set_none_closes_a_bucket_or_fails(self):
        by_mc, by_acl, by_policy, by_user = (self.new_bucket(name) for name in ("a", "b", "c", "public"))
        self.s3.put(by_acl, query={"acl": ""}, headers={"x-amz-acl": "public-read"}).expect()
        policy = {"Version": "2012-10-17", "Statement": [statement("*", f"{by_policy}/*")]}
        (file := self.home / "policy").write_text(json.dumps(policy))
        self.mc("anonymous", "set-json", file, f"areg/{by_policy}")
        for bucket in by_mc, by_mc, by_acl, by_user:
            self.mc("anonymous", "set", "download", f"areg/{bucket}")
        for bucket in by_mc, by_acl, by_policy, by_user:
            self.s3.put(f"{bucket}/key", headers={"x-amz-acl": "public-read"}).expect()
            result = self.try_mc("anonymous", "set", "none", f"areg/{bucket}")
            self.assertEqual((result.returncode, self.gateway.unsigned("GET", f"/{bucket}/key").status),
                             (0, 403) if bucket == by_mc else (1, 200), bucket)

    def test_it_fails_if_it_closes_all_keys_except_a_prefix(self):
        for right in "download", "upload", "public":
            for prefix in "a/", "a/", "b/", "":
                self.mc("anonymous", "set", right, f"areg/{self.bucket}/{prefix}")
            self.assertIn(b"still public", self.try_mc("anonymous", "set", "none", f"areg/{self.bucket}").stderr)
            for prefix in "b/", "b/", "a/", "":
                self.mc("anonymous", "set", "none", f"areg/{self.bucket}/{prefix}")
            self.s3.get(self.bucket, query={"policy": ""}).expect(404)

    def test_it_also_fails_for_statements_that_resemble_its_own_and_under_another_name(self):
        bucket, objects = f"arn:aws:s3:::{self.bucket}", f"arn:aws:s3:::{self.bucket}/*"
        (renamed := self.home / "renamed").symlink_to(install("mc") / "mc")
        self.s3.put(self.path).expect()
        for grants in ([(["s3:GetBucketLocation", "s3:ListBucket", "s3:GetObject"], [bucket, objects])],
                       [(["s3:GetBucketLocation"], [bucket]), (["s3:*"], [objects])],
                       [(["s3:GetBucketLocation", "s3:GetObject"], ["*"])]):
            statements = [{"Action": actions, "Effect": "Allow", "Principal": {"AWS": ["*"]}, "Resource": resources,
                           "Sid": ""} for actions, resources in grants]
            policy = {"Version": "2012-10-17", "Statement": statements}
            (file := self.home / "policy").write_text(json.dumps(policy, separators=",:") + "\n")
            for program in install("mc") / "mc", renamed:
                with self.subTest(grants=grants, program=program.name):
                    self.mc("anonymous", "set-json", file, f"areg/{self.bucket}")
                    result = self.try_mc("anonymous", "set", "none", f"areg/{self.bucket}", program=program)
                    self.gateway.unsigned("GET", f"/{self.path}").expect()
                    self.assertEqual(result.returncode, 1)
                    for right in "download", "upload", "public":
                        self.mc("anonymous", "set", right, f"areg/{self.bucket}")

    def test_mc_rm_purge_deletes_or_names_a_command_that_does(self):
        for key in "key", "dir/a":
            self.s3.put(f"{self.bucket}/{key}").expect()
        self.mc("rm", "--force", "--purge", f"areg/{self.path}")
        result = self.try_mc("rm", "--force", "--purge", f"areg/{self.bucket}/dir/")
        self.assertEqual((result.returncode, b"mc rm --recursive --force" in result.stderr), (1, True))
        self.mc("rm", "--recursive", "--force", f"areg/{self.bucket}/dir/")
        self.assertEqual(self.s3.keys(self.bucket), [])


if __name__ == "__main__":
    if os.environ.get("AREG_TEST_ISOLATED"):
        must(harness.run(["ip", "link", "set", "lo", "up"]))
        harness.main()
    else:
        install("mc")
        os.environ.update(AREG_TEST_ISOLATED="1", PYTHONPATH=os.path.dirname(harness.__file__))
        os.execvp("unshare", ["unshare", "--map-root-user", "--net", sys.executable, *sys.argv])
