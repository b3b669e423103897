"""Each planted bug of the S3 gateway fails the test that guards against it."""

import unittest

import harness
from s3 import test_s3_access as access
from s3 import test_s3_browser as browser
from s3 import test_s3_buckets as buckets
from s3 import test_s3_lifecycle as lifecycle
from s3 import test_s3_objects as objects
from s3 import test_s3_races as races
from s3 import test_s3_rights as rights
from s3 import test_s3_self_copies as self_copies

# The bug, the failure that it causes, and the test.
GUARDS = [
    ("stores-framing", "other data", objects.Bodies("test_every_kind_of_body_stores_exactly_its_data")),
    ("commit-early", "other data", objects.Bodies("test_a_changed_byte_replaces_nothing")),
    ("trailer-ignored", "200 instead of 400", objects.Bodies("test_a_wrong_absent_or_forged_trailer_replaces_nothing")),
    ("chunk-unchained", "200 instead of 403", objects.Bodies("test_swapped_chunks_replace_nothing")),
    ("header-unsigned", "200 instead of 403",
     access.Signatures("test_an_added_header_does_not_turn_a_put_into_a_copy")),
    ("check-then-put", "several winners", races.Races("test_exactly_one_of_32_creators_wins")),
    ("abort-after-complete", "instead of 200", objects.Parts("test_an_abort_after_complete_deletes_nothing")),
    ("bucket-no-recheck", "200 instead of 404",
     buckets.Buckets("test_a_slow_put_into_a_deleted_bucket_fails_and_leaves_nothing")),
    ("bucket-no-id", "200 instead of 404", buckets.Buckets("test_the_next_owner_cannot_reach_an_old_upload")),
    ("subresource-ignored", "204 instead of 501",
     objects.Refusals("test_a_subresource_that_is_not_offered_is_501_and_changes_nothing")),
    ("append-replaces", "200 instead of 403",
     rights.Appenders("test_its_slow_put_does_not_replace_a_key_that_was_created_meanwhile")),
    ("self-copy-blind", "etag", self_copies.Overtaken("test_it_undoes_no_put_delete_or_change_of_tags")),
    ("form-unchecked", "204 instead of 403", browser.Forms("test_a_form_that_breaks_its_policy_replaces_nothing")),
    ("expiry-blind", "Lists differ", lifecycle.Lifecycle("test_an_object_that_is_written_after_the_listing_stays")),
    ("expiry-old-rules", "an object is lost", lifecycle.Lifecycle("test_a_pass_ends_when_its_rules_are_deleted")),
]


class Planted(unittest.TestCase):
    def test_each_planted_bug_fails_its_test_for_the_expected_reason(self):
        for bug, symptom, test in GUARDS:
            with self.subTest(bug):
                test.plant = f"s3-{bug}"
                test.run(result := unittest.TestResult())
                self.assertEqual(result.errors, [])
                self.assertRegex("".join(text for _, text in result.failures), f"AssertionError: .*{symptom}")


if __name__ == "__main__":
    harness.main()
