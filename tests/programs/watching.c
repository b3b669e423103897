/*
 * areg_watch() and areg_wait_change(), as a program uses them.
 */
#include "program.h"

struct story {
    struct areg_client *client;
    unsigned count;
};

/* Each event causes the next one, by a blocking call on the same handle. */
static bool tell(const struct areg_event *event, void *arg)
{
    static const enum areg_event_kind kinds[] = {AREG_EVENT_CURRENT, AREG_EVENT_PUT, AREG_EVENT_DELETE};
    struct story *story = arg;
    MUST(story->count < 3 && event->kind == kinds[story->count++]);
    if (event->kind == AREG_EVENT_CURRENT) {
        MUST(put_text(story->client, "watched", "one") == AREG_OK);
    } else if (event->kind == AREG_EVENT_PUT) {
        MUST(event->data_bytes == 3 && memcmp(event->data, "one", 3) == 0);
        MUST(areg_del(story->client, event->key, event->key_bytes, NULL, NULL) == AREG_OK);
    } else {
        areg_interrupt(story->client);
    }
    return true;
}

static void refuse_bad_arguments(struct story *story)
{
    const struct areg_tag tag = {1, 1};
    const struct areg_watch_options both = {.after = &tag, .is_prefix = true};
    const struct areg_watch_options later = {.reserved = {0, 0, 1}};
    MUST(areg_watch(story->client, "", 0, NULL, tell, story) == AREG_EINVAL);
    MUST(areg_watch(story->client, "k", 1, NULL, NULL, NULL) == AREG_EINVAL);
    MUST(areg_watch(story->client, "k", 1, &both, tell, story) == AREG_EINVAL);
    MUST(areg_watch(story->client, "k", 1, &later, tell, story) == AREG_EINVAL);
}

static void wait_for_changes(struct areg_client *client)
{
    struct areg_tag tag = {0, 0};
    struct areg_value *value;
    MUST(areg_wait_change(client, "waited", 6, &tag, 100, NULL, &value) == AREG_EBUSY && !value);
    MUST(put_text(client, "waited", "one") == AREG_OK);
    MUST(areg_wait_change(client, "waited", 6, &tag, AREG_FOREVER, NULL, &value) == AREG_OK);
    MUST(areg_value_bytes(value) == 3 && tag.z > 0);
    areg_value_free(value);
    MUST(areg_wait_change(client, "waited", 6, &tag, AREG_NO_WAIT, NULL, &value) == AREG_EBUSY);
    MUST(areg_del(client, "waited", 6, NULL, NULL) == AREG_OK);
    MUST(areg_wait_change(client, "waited", 6, &tag, AREG_FOREVER, NULL, &value) == AREG_ENOTFOUND);
    MUST(areg_wait_change(client, "waited", 6, &tag, AREG_NO_WAIT, NULL, &value) == AREG_EBUSY);
}

int main(void)
{
    struct story story = {.client = open_cluster()};
    refuse_bad_arguments(&story);
    MUST(areg_watch(story.client, "watched", 7, NULL, tell, &story) == AREG_ECANCELED && story.count == 3);
    wait_for_changes(story.client);
    areg_close(story.client);
    return 0;
}
