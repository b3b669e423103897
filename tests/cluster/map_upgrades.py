"""What the tests of upgrades share for the releases with a map, transactions, objects and buckets."""

import contextlib

import harness
import s3_harness
import upgrades
from harness import must
from library import areg

LONG_KEYS = [b"long/".ljust(1020, b"x") + b"%04d" % number for number in range(12)]

# The pool, the mix, the clients of each release, and the flags of each load.
LOADS = [("default", "a", 2, upgrades.KEYS)]
if harness.IS_SLOW:
    LOADS.append(("orders", "t", 1, ["--keys", 20, "--value", 100]))
    LOADS.append(("objects", "a", 1, ["--keys", 4, "--value", "100..1MiB"]))


def start_loads(cluster, bin_dirs, flags=()):
    return [harness.Load(cluster, ["--pool", pool, *keys], clients, flags, bin_dirs, mix, pool)
            for pool, mix, clients, keys in LOADS]


class Application:
    """Uses every kind of data, with the programs of either release, and remembers what the cluster must hold."""

    def __init__(self, test, cluster):
        self.test, self.cluster = test, cluster
        self.chance = harness.seeded_random()
        self.users = s3_harness.Users(cluster.dir / "s3-users.conf", {"alice": ["--create-buckets"]})
        self.objects, self.files, self.records = {}, {}, []

    def gateway(self, bin_dir):
        return s3_harness.Gateway(self.cluster, self.users, bin_dir=bin_dir)

    def create_pools(self, bin_dir, code):
        programs = self.cluster.with_programs(bin_dir)
        must(programs.reconfig("pool", "create", "orders", "--code", code, "--shards", 2))
        must(programs.reconfig("pool", "create", "objects", "--objects", "--code", code, "--shards", 2))
        must(programs.areg("put", "--pool", "orders", "--stdin", stdin=b"".join(key + b"\tv\n" for key in LONG_KEYS)))
        with self.gateway(bin_dir) as gateway:
            gateway.client().put("bucket").expect()

    def write(self, bin_dir):
        programs = self.cluster.with_programs(bin_dir)
        self.records.append(word := b"step%d" % len(self.records))
        name = word.decode()
        must(programs.areg("txn", "--pool", "orders", "put", "a", name, "put", "b", name, "ttl", "1h"))
        must(programs.areg("log", "append", "--pool", "orders", "log", name))
        must(programs.areg("queue", "push", "--pool", "orders", "jobs", name))
        self.objects[name] = self.chance.randbytes(self.chance.choice([100, 300_000, 5 << 20]))
        must(programs.areg("put", "--pool", "objects", name, stdin=self.objects[name]))
        with self.gateway(bin_dir) as gateway:
            self.files[name] = self.chance.randbytes(300_000)
            gateway.client().put_parts(f"bucket/{name}", {1: self.files[name]}).expect()

    def check(self, bin_dir):
        def output(pool, *words):
            return must(self.cluster.with_programs(bin_dir).areg(*words, "--pool", pool)).stdout

        equal = self.test.assertEqual
        equal([output("orders", "get", key) for key in "ab"], [self.records[-1]] * 2)
        equal([line.split()[-1] for line in output("orders", "log", "read", "log").splitlines()], self.records)
        equal(sorted(output("orders", "ls", "long/").split()), LONG_KEYS)
        with areg.Client(self.cluster.seeds, pool="orders", timeout=30) as client:
            equal([job.data for job in client.queue("jobs").jobs()], self.records)
            self.test.assertTrue(3000 < client.ttl("b") <= 3600)
        equal([name for name, data in self.objects.items() if output("objects", "get", name) != data], [])
        with self.gateway(bin_dir) as gateway:
            s3 = gateway.client()
            equal(s3.keys("bucket"), sorted(self.files))
            equal([name for name, data in self.files.items() if s3.get(f"bucket/{name}").expect().body != data], [])


class WithMap(upgrades.Upgrades):
    @contextlib.contextmanager
    def old_application(self, code="rs:5,3", **options):
        with self.old_cluster(code=code, name="upgrade-map", shards=2, **options) as cluster:
            application = Application(self, cluster)
            application.create_pools(self.old, code)
            application.write(self.old)
            yield cluster, application

    def test_old_directories_with_a_map_and_objects_open_whole(self):
        with self.old_application() as (cluster, application):
            application.write(self.old)
            cluster.kill("s1", "s2", "s3")
            self.restart(cluster, harness.BIN_DIR)
            application.check(harness.BIN_DIR)
            self.assert_undamaged(cluster)

    def test_an_old_export_restores_every_kind_of_data(self):
        with self.old_application(sync="none") as (cluster, application):
            files = [self.installed.dir / name for name in ("full.areg", "next.areg")]
            must(cluster.with_programs(self.old).areg("export", "-o", files[0]))
            application.write(self.old)
            must(cluster.with_programs(self.old).areg("export", "--since", files[0], "-o", files[1]))
            with harness.Cluster(3, "repl:3", "upgrade-import", sync="none", secure=cluster.is_secure) as other:
                must(other.reconfig("pool", "create", "orders", "--code", "repl:3", "--shards", 1))
                must(other.reconfig("pool", "create", "objects", "--objects", "--code", "repl:3", "--shards", 1))
                for file in files:
                    must(other.areg("import", file))
                application.cluster = other
                application.check(harness.BIN_DIR)

    def test_the_old_python_package_works_with_the_new_library_and_hosts(self):
        with harness.Cluster(3, "repl:3", "upgrade-python", sync="none", transactional=True) as cluster:
            calls = ["bool(client.put('k', b'v', ttl=60))", "client.get('k')", "client.increment('n')",
                     "[row[0] for row in client.scan('k')]", "client.log('log').append(b'')"]
            for count, library in enumerate((self.old, harness.BIN_DIR), 1):
                printed = self.old_python(cluster, *calls, library=library)
                self.assertEqual(printed, ["True", "b'v'", str(count), "[b'k']", str(count)])
