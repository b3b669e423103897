"""The alert rules and the dashboard, checked by promtool. test_prometheus.py has the slow tests with a real server."""

import collections
import json
import re
import unittest

import harness
import prometheus
import s3_harness

HOSTS = [f"s{i}" for i in range(1, 6)]
RULES = prometheus.RULES.read_text()
MINUTE = 60
GIB = 1 << 30

Series = dict[str, float]


def promtool(*arguments: object, stdin: bytes = b"") -> str:
    result = harness.must(harness.run(["promtool", *map(str, arguments)], stdin=stdin))
    return str((result.stdout + result.stderr).decode())


def view(health: int = 0, up: int = 5, tolerance: int = 1, lost: int = 0, change: str = "", **problems: str) -> Series:
    """One host's judgement; problems: by member."""
    series: Series = {
        "areg_cluster_judgement_age_seconds{}": 1,
        "areg_cluster_health{}": health,
        "areg_cluster_members{}": len(HOSTS),
        "areg_cluster_members_up{}": up,
        "areg_cluster_lost_values{}": lost,
        'areg_cluster_pool_write_tolerance{pool="plain"}': tolerance,
        'areg_cluster_pool_write_tolerance{pool="decided"}': tolerance,
    }
    if change:
        series[f'areg_cluster_pool_changes{{pool="plain",state="{change}"}}'] = 1
    return series | {f'areg_cluster_member_problem{{member="{m}",problem="{p}"}}': 1 for m, p in problems.items()}


def at_risk(up: int = 4, **problems: str) -> Series:
    return view(2, up, 0, 0, "", **problems)


class Story:
    """What Prometheus has scraped, step by step. The rules run at each step."""

    def __init__(self, step_seconds: int = 10) -> None:
        self.step_seconds = step_seconds
        self.step_count = 0
        self.samples: dict[str, dict[int, float]] = collections.defaultdict(dict)

    def add(self, seconds: int, usual: Series | None, **others: Series | None) -> "Story":
        """The hosts' pages for so long; None: no answer. A healthy second cluster has the same hosts and pools."""
        pages = {("a", host): others.get(host, usual) for host in HOSTS} | {("b", "s1"): view()}
        for _ in range(seconds // self.step_seconds):
            for (cluster, host), page in pages.items():
                target = f'{{job="areg",instance="{cluster}-{host}",cluster="{cluster}",'
                scraped: Series = {"up{}": 0}
                if page is not None:
                    scraped = page | {"up{}": 1, f'areg_host_info{{host="{host}"}}': 1}
                for name, value in scraped.items():
                    self.samples[name.replace("{", target)][self.step_count] = value
            self.step_count += 1
        return self

    def raises(self, *alerts: str) -> None:
        """Exactly these have fired, in cluster a: each is "NAME SEVERITY", or "NAME SEVERITY MEMBER_OR_HOST"."""
        series = [
            {"series": name, "values": " ".join(str(values.get(i, "stale")) for i in range(self.step_count))}
            for name, values in self.samples.items()
        ]
        fired = 'label_join(last_over_time(ALERTS{alertstate="firing"}[1w]), "who", "", "member", "host")'
        expected = []
        for alert in alerts:
            name, severity, who = [*alert.split(), ""][:3]
            labels = f'{{cluster="a",alertname="{name}",severity="{severity}"' + (f',who="{who}"}}' if who else "}")
            expected.append({"labels": labels, "value": 1})
        check = {
            "expr": f"count by (cluster, alertname, severity, who) ({fired})",
            "eval_time": f"{(self.step_count - 1) * self.step_seconds}s",
            "exp_samples": expected,
        }
        step = f"{self.step_seconds}s"
        test = {"interval": step, "input_series": series, "promql_expr_test": [check]}
        with harness.Workspace("alerts") as workspace:
            path = workspace.dir / "test.json"
            path.write_text(json.dumps({"rule_files": [str(prometheus.RULES)], "evaluation_interval": step,
                                        "tests": [test]}))  # fmt: skip
            promtool("test", "rules", path)


class Logic(unittest.TestCase):
    def test_a_dead_host_raises_one_warning_and_pages_after_ten_minutes(self) -> None:
        story = Story(30).add(MINUTE, view())
        story.add(10 * MINUTE, at_risk(s4="down"), s4=None).raises("AregMemberDown warning s4")
        story.add(2 * MINUTE, at_risk(s4="down"), s4=None)
        story.raises("AregMemberDown warning s4", "AregClusterAtRisk critical")

    def test_a_host_that_is_cut_off_pages_nobody(self) -> None:
        alone = view(3, 1, -1, s2="down", s3="down", s4="down", s5="down")
        Story().add(MINUTE, at_risk(s1="down"), s1=alone).raises("AregMemberDown warning s1")

    def test_a_firewall_between_two_hosts_raises_one_alert(self) -> None:
        both = at_risk(5, s1="cannot_reach", s2="cannot_reach")
        story = Story().add(MINUTE, both, s1=at_risk(s2="down"), s2=at_risk(s1="down"))
        story.raises("AregMembersCutOff warning")

    def test_each_problem_of_a_member_has_its_alert(self) -> None:
        alerts = {
            "denied": "Denied", "stranger": "AddressTaken", "starting": "Starting", "data_gone": "DataGone",
            "fenced": "Fenced", "other_cluster": "OtherClusterFile", "new_address": "Moved", "stalled": "Stalled",
            "catching_up": "CatchingUp", "lacks_fragments": "LacksFragments", "corrupt_records": "Corrupt",
            "files_lost": "FilesLost",
        }  # fmt: skip
        page = view(1, 5, 1, 0, "", **{problem: problem for problem in alerts}) | view(1, new_address="down")
        story = Story(5 * MINUTE).add(40 * MINUTE, page)
        story.raises(*(f"AregMember{name} warning {member}" for member, name in alerts.items()))

    def test_a_slow_member_raises_a_warning_unless_it_soon_recovers_and_never_pages(self) -> None:
        slow: Series = {'areg_cluster_member_slow{member="s2",cause="disk"}': 1}
        Story().add(20, view() | slow).add(MINUTE, view()).raises()
        story = Story(30).add(15 * MINUTE, view() | slow).add(2 * MINUTE, at_risk(s4="down") | slow, s4=None)
        story.raises("AregMemberSlow warning s2", "AregMemberDown warning s4")

    def test_a_pool_that_one_machine_would_stop_raises_a_warning_only_if_it_could_do_better(self) -> None:
        def story(hosts: int, machines: int, has_enough: bool, minutes: int = 40) -> Story:
            figures = {"read_tolerance": hosts, "machine_tolerance": machines, "has_enough_machines": int(has_enough)}
            page = {f'areg_cluster_pool_{name}{{pool="plain"}}': value for name, value in figures.items()}
            return Story(5 * MINUTE).add(minutes * MINUTE, view(tolerance=hosts) | page)

        story(2, 0, has_enough=True).raises("AregMachineLossFatal warning")
        story(2, 0, has_enough=True, minutes=25).raises()
        story(2, 0, has_enough=False).raises()
        story(2, 1, has_enough=True).raises()
        story(0, 0, has_enough=True).raises()

    def test_a_lost_quorum_pages_once_for_all_pools(self) -> None:
        story = Story().add(MINUTE, view(3, 3, -1, s4="down", s5="down"), s4=None, s5=None)
        story.raises("AregClusterUnavailable critical", "AregMemberDown warning s4", "AregMemberDown warning s5")

    def test_lost_values_and_a_stuck_change_page_under_their_own_names(self) -> None:
        Story().add(MINUTE, view(3, lost=2)).raises("AregValuesLost critical")
        story = Story().add(MINUTE, view(3, change="stuck"))
        story.raises("AregChangeStuck critical")
        story.add(MINUTE, view(3, tolerance=-1, change="stuck"))
        story.raises("AregChangeStuck critical", "AregClusterUnavailable critical")

    def test_a_cluster_without_a_fresh_judgement_pages(self) -> None:
        pages: list[Series | None] = [None, {}, view() | {"areg_cluster_judgement_age_seconds{}": 100}]
        for page in pages:
            Story().add(MINUTE, view()).add(MINUTE, page).raises("AregClusterUnknown critical")

    def test_a_slow_rolling_restart_pages_nobody(self) -> None:
        story = Story(30)
        for host in HOSTS:
            story.add(3 * MINUTE, at_risk(4, **{host: "down"}), **{host: None})
            story.add(MINUTE, at_risk(5, **{host: "catching_up"}))
        story.raises(*(f"AregMemberDown warning {host}" for host in HOSTS))

    def test_a_change_raises_nothing_unless_it_is_left_unfinished(self) -> None:
        story = Story(5 * MINUTE).add(60 * MINUTE, view(change="moving"))
        story.raises()
        story.add(40 * MINUTE, view(change="idle")).raises("AregChangeUnfinished warning")
        Story(MINUTE).add(7 * MINUTE, view(1, change="blocked")).raises("AregChangeBlocked warning")

    def test_one_judge_is_enough_to_warn_of_a_shortfall_and_of_shards_that_are_held_up(self) -> None:
        page = view() | {"areg_cluster_shortfall_bytes{}": GIB, "areg_cluster_shards_held{}": 3}
        story = Story(5 * MINUTE).add(40 * MINUTE, {}, s4=page)
        story.raises("AregClusterSpaceLow warning", "AregRebalancingHeld warning")

    def test_a_code_that_tolerates_no_failure_pages_nobody(self) -> None:
        Story(5 * MINUTE).add(30 * MINUTE, at_risk(5)).raises()

    def test_a_full_host_raises_no_alert_for_the_consequences(self) -> None:
        full = view(1, s1="full") | view(1, s1="lacks_fragments") | view(1, s1="catching_up")
        own = full | {"areg_store_free_bytes{}": 0, "areg_store_used_bytes{}": GIB}
        Story(5 * MINUTE).add(40 * MINUTE, full, s1=own).raises("AregMemberFull warning s1")

    def test_a_member_that_serves_and_is_not_scraped_raises_a_warning(self) -> None:
        Story(5 * MINUTE).add(15 * MINUTE, view(), s2=None).raises("AregHostNotScraped warning")

    def test_early_warnings_name_only_the_host_beyond_the_limit(self) -> None:
        def page(minute: int, is_bad: bool) -> Series:
            return view() | {
                "areg_store_used_bytes{}": 90 * GIB,
                "areg_store_free_bytes{}": (22 if is_bad else 23) * GIB,
                "areg_scrub_every_seconds{}": 1000,
                "areg_scrub_age_seconds{}": 2100 if is_bad else 1900,
                "areg_replica_damaged_total{}": minute if is_bad else 7,
                "process_max_fds{}": 100,
                "process_open_fds{}": 81 if is_bad else 79,
                'areg_writer_commit_seconds_bucket{le="0.5"}': minute * (95 if is_bad else 100),
                'areg_writer_commit_seconds_bucket{le="1"}': minute * 100,
                'areg_writer_commit_seconds_bucket{le="+Inf"}': minute * 100,
            }

        story = Story(2 * MINUTE)
        for minute in range(0, 64, 2):
            story.add(2 * MINUTE, page(minute, is_bad=False), s3=page(minute, is_bad=True))
        names = ("SpaceLow", "ScrubOverdue", "Damage", "DescriptorsLow", "SlowCommits")
        story.raises(*(f"AregHost{name} warning s3" for name in names))

    def test_a_disk_that_will_be_full_within_a_day_raises_a_warning(self) -> None:
        story = Story(30 * MINUTE)
        for step in range(15):
            story.add(30 * MINUTE, view(), s1=view() | {"areg_store_free_bytes{}": (50 - step) * GIB})
        story.raises("AregHostSpaceLow warning s1")

    def test_late_expiry_raises_a_warning_unless_it_soon_catches_up(self) -> None:
        late, timely = (view() | {"areg_expiry_late_seconds{}": seconds} for seconds in (11, 9))
        Story(15).add(3 * MINUTE, timely, s2=late).raises("AregHostExpiryLate warning s2")
        Story(15).add(45, timely, s2=late).add(3 * MINUTE, timely).raises()

    def test_a_host_that_keeps_crashing_raises_a_warning(self) -> None:
        story = Story(MINUTE)
        for minute in range(6):
            story.add(MINUTE, view(), s5=view() | {"process_start_time_seconds{}": minute * MINUTE})
        story.raises("AregHostRestarting warning s5")

    def test_an_automatic_rebuild_raises_a_warning(self) -> None:
        name = "areg_cluster_auto_rebuild_timestamp_seconds{}"
        story = Story(MINUTE).add(2 * MINUTE, view() | {name: 0})
        story.raises()
        story.add(2 * MINUTE, view() | {name: 2 * MINUTE}).raises("AregHostRemoved warning")

    def test_a_gateway_raises_one_alert_for_failures_and_none_for_refusals(self) -> None:
        def story(status: int, cluster_up: int = 1, up: int = 1) -> Story:
            story = Story(MINUTE).add(15 * MINUTE, view())
            target = 'job="areg-s3",instance="gateway",cluster="a"'
            for minute in range(15):
                story.samples[f"up{{{target}}}"][minute] = up
                story.samples[f"areg_s3_cluster_up{{{target}}}"][minute] = cluster_up
                for code, count in ((200, 90), (status, 10)):
                    story.samples[f'areg_s3_requests_total{{{target},status="{code}"}}'][minute] = minute * count
            return story

        story(501).raises()
        story(503).raises("AregGatewayErrors warning")
        story(503, cluster_up=0).raises("AregGatewayDown critical")
        story(404, up=0).raises("AregGatewayDown critical")


class Files(unittest.TestCase):
    def test_promtool_accepts_the_sample_the_rules_and_the_queries_of_the_dashboard(self) -> None:
        self.assertNotRegex(promtool("check", "config", "--lint-fatal", prometheus.SAMPLE), "WARN|FAIL")
        rules = [{"record": f"query{i}", "expr": query} for i, query in enumerate(prometheus.dashboard_queries())]
        with harness.Workspace("alerts") as workspace:
            (workspace.dir / "queries.json").write_text(json.dumps({"groups": [{"name": "all", "rules": rules}]}))
            promtool("check", "rules", "--lint-fatal", prometheus.RULES, workspace.dir / "queries.json")

    def test_each_alert_has_texts_and_a_row_of_its_own_in_the_recovery_page(self) -> None:
        page = (harness.SOURCE_DIR / "docs/operate/recover.md").read_text()
        form = (r"severity: (?:critical|warning)\n.*summary: .*description: .*"
                r"runbook_url: file:///usr/share/doc/areg/docs/operate/recover\.md#(\S+)")  # fmt: skip
        links = [row for alert in RULES.split("- alert: ")[1:] for row in re.findall(form, alert, re.DOTALL) or [alert]]
        self.assertCountEqual(links, re.findall(r'^\| <a id="(.*?)"></a>', page, re.MULTILINE))

    def test_the_pages_of_host_and_gateway_pass_promtool_and_have_every_metric_that_is_used(self) -> None:
        with harness.Cluster(1, "repl:1", metrics=True, objects=True) as cluster:
            address = cluster.metrics_addresses()["s1"]
            page = ""

            def is_complete() -> bool:
                nonlocal page
                page = harness.http_get(address, "/metrics")[1]
                return "\nareg_cluster_health{" in page and "\nareg_scrub_age_seconds " in page

            harness.wait_until(is_complete, 30, "the host has scrubbed, and has judged the cluster")
            with s3_harness.Gateway(cluster, s3_harness.Users(cluster.dir / "users.conf")) as gateway:
                gateway.client().get("").expect()
                gateway.await_metric("requests_total", 1)
                pages = page, harness.http_get(gateway.metrics_address, "/metrics")[1]
        self.assertEqual([promtool("check", "metrics", stdin=each.encode()) for each in pages], ["", ""])
        known = set(re.findall(r"^(?:# TYPE )?(\w+)", "".join(pages), re.MULTILINE))
        known |= set(re.findall(r"- record: (\S+)", RULES))
        known.add("areg_cluster_member_problem")  # A healthy cluster has none.
        known |= {"areg_backup_last_success_timestamp_seconds", "areg_backup_missing"}  # See tests/cluster/backup.
        used = re.findall(r"(?:\w+:)?\b(?:areg|process)_[\w:]+", " ".join([RULES, *prometheus.dashboard_queries()]))
        self.assertEqual(set(used) - known, set())


if __name__ == "__main__":
    harness.main()
