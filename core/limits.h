/*
 * Every limit of the system, with its unit and its reason.
 */
#ifndef CORE_LIMITS_H
#define CORE_LIMITS_H

#include <areg.h>

enum {
    /* Configurations. 32 members fit the one word of a vote set, and no practical code has more fragments. */
    MEMBER_COUNT_MAX = 32,
    DELTA_MAX = 32,

    /* Tables that a codec caches, one per pattern of present and wanted fragments: 3 KiB for [5,3], 128 KiB at most. */
    CODEC_TABLE_COUNT_MAX = 16,

    /* Names. */
    HOST_ID_BYTES_MAX = 32,
    ADDRESS_BYTES_MAX = 128,
    POOL_NAME_BYTES_MAX = 32,
    POOL_PREFIX_BYTES_MAX = 128,
    CLUSTER_NAME_BYTES_MAX = 64,
    REASON_BYTES_MAX = 256,

    /* A cluster. Lists of hosts and pools are read by every client when it starts. */
    HOST_COUNT_MAX = 256,
    POOL_COUNT_MAX = 64,
    SHARD_COUNT_MAX = 1024,     /* in the cluster file, which clients of every release read */
    MAP_SHARD_COUNT_MAX = 4096, /* of all pools, without the map's own shard */
    HOST_WEIGHT_MAX = 1 << 20,  /* as GiB: 1 PiB */

    /*
     * Entries of one register on one host: delta + 1 superseded ones, plus those of running or abandoned writes. Above
     * the limit the paper's rule applies: the oldest entry is dropped, confirmed or not (docs/internals/protocol.md,
     * "Confirmation").
     */
    ENTRY_COUNT_MAX = 64,
    /* The same limit in bytes of fragments. */
    ENTRY_FRAGMENT_BYTES_MAX = 256 << 20,
    /* And in handoffs of all its entries, without the hollow ones. Those of two entries always fit. */
    HANDOFF_COUNT_MAX = 2 * MEMBER_COUNT_MAX,

    /* Handles whose last write a decided register remembers. With more at once, a write may end with AREG_EMAYBE. */
    LINEAGE_WRITER_COUNT_MAX = 32,

    /* A key in its sorted form (core/register/key.h) and 4 bytes of a slot stay below LMDB's key limit of 511 bytes. */
    KEY_SORT_RAW_BYTES_MAX = 463,
    KEY_SORT_PREFIX_BYTES = 448,
    KEY_SORT_BYTES_MAX = 464,

    /* Canonical encodings: 32 members of an id, an address, a key; a cluster of 256 hosts and 64 pools. */
    CONFIG_ENCODED_BYTES_MAX = 8 << 10,
    CLUSTER_ENCODED_BYTES_MAX = 256 << 10,
    MAP_ENCODED_BYTES_MAX = CLUSTER_ENCODED_BYTES_MAX,

    /* The allow-list, with the records of removed keys. It travels whole, as one payload. */
    ALLOW_RECORD_COUNT_MAX = 4096,
    ALLOW_ENCODED_BYTES_MAX = 256 << 10,
    GRANT_PREFIX_COUNT_MAX = 8,
    GRANT_PREFIX_BYTES_MAX = 128,
    /* Unfinished handshakes of one host, about 2 KiB each; a further one replaces the oldest. */
    HANDSHAKE_COUNT_MAX = 16384,
    /* Addresses with open connections that a host remembers, for the admin who wants to close the cluster. */
    OPEN_CALLER_COUNT_MAX = 64,

    /* One page of a key listing: bounds the time of a read transaction and the size of the reply. */
    KEY_PAGE_COUNT_MAX = 1000,
    KEY_PAGE_BYTES_MAX = 256 << 10,
    /* Keys that a host looks at for one page, if it lists only some parts. */
    KEY_PAGE_SCAN_COUNT_MAX = 2048,
    /*
     * The largest value whose fragments come with a worker's page of keys. All members send theirs, where a get-data
     * fetches only k, so larger ones would cost more bytes than that round does.
     */
    LISTED_VALUE_BYTES_MAX = 1 << 10,

    /* Finalized configurations that a host keeps of each shard: 55 KiB with five members. Part of the disk format. */
    HISTORY_COUNT_MAX = 128,
    /* The earlier configurations of a shard in one message. */
    HISTORY_PAGE_BYTES_MAX = 128 << 10,

    /* A packet: messages for one peer that travel together. */
    PACKET_MESSAGE_COUNT_MAX = 256,
    PACKET_HEADER_BYTES_MAX = 1 << 20,
    PACKET_PAYLOAD_BYTES_MAX = 64 << 20,
    /*
     * Replies are split into packets of about this many fragment bytes, so that the first are sent from the CPU cache
     * while the rest are being read. (Puts stay together: one packet is one commit.)
     */
    PACKET_REPLY_PAYLOAD_BYTES = 1 << 20,
    STATUS_BYTES_MAX = 64 << 10,
    /* The largest part of a packet: a whole value, a header, a cluster map or a page of keys. */
    FRAME_BYTES_MAX = 16 << 20,
    /*
     * Bytes queued for one peer's socket; further packets are dropped, so that a slow peer cannot pin more memory. Two
     * of the largest packets fit.
     */
    PEER_QUEUE_BYTES_MAX = 160 << 20,
    /* The largest piece of a payload, which takes 2 ms at 1 Gbit/s. Larger payloads travel in several pieces. */
    PIECE_BYTES_MAX = 256 << 10,
    /* Bytes in flight to one peer: enough for 10 Gbit/s with a round trip of a few milliseconds. */
    LINK_WINDOW_BYTES_MAX = 8 << 20,
    /* A host joins pieces at a multiple of this address, so that the disk can take them from there without a copy. */
    DIRECT_ALIGNMENT_BYTES = 4096,
    /* Bytes of replies queued for one peer; above this, the host reads no more fragments for it. */
    LINK_CLOG_BYTES = 8 << 20,
    /* Peers that one host tracks; above this, it evicts the peer that has been silent longest. */
    PEER_COUNT_MAX = 4096,
    /* Reads that wait in one queue of a host, for memory or for a reader; further ones are dropped. */
    PARKED_READ_COUNT_MAX = 1 << 16,
    /* The kernel closes a connection after this long without an acknowledgement, or with a full receive window. */
    TCP_UNCONFIRMED_MS_MAX = 20000,
    /* Hosts that one process talks to: all of a cluster, under two addresses each. */
    DEALER_COUNT_MAX = 2 * HOST_COUNT_MAX,
    MESSAGE_DEPTH_MAX = 8,

    /* Hosts named in one change: it may remove all members and add as many. */
    CHANGE_HOST_COUNT_MAX = 2 * MEMBER_COUNT_MAX,

    /*
     * A transfer divides the registers into parts, one per bit of a word. Each worker takes some parts, and the parts
     * of a failed worker are reassigned.
     */
    TRANSFER_PART_COUNT = 32,
    /* Concurrent moves of one worker: enough for small values to fill a network with a few milliseconds of delay. */
    TRANSFER_INFLIGHT_MAX = 64,
    /* The same for values that came with the page of keys. Their puts travel together, and share a commit. */
    TRANSFER_BATCH_MAX = 256,
    /* Their bytes in flight, which a single move may exceed: enough for 10 Gbit/s and ten milliseconds. */
    TRANSFER_INFLIGHT_BYTES_MAX = 16 << 20,
    /* Registers that a host repairs at a time, and the bytes of their values; one value is always allowed. */
    REPAIR_COUNT_MAX = 64,
    REPAIR_BYTES_MAX = 8 << 20,
    /* Shards that a host compares with the other members at a time. */
    SURVEY_COUNT_MAX = 16,
    /* Damaged registers that wait for their repair. Beyond this, a survey finds them. */
    SUSPECT_COUNT_MAX = 1024,
    /* SETTLE requests that one host's worker holds; further ones are answered BUSY. Most take a few milliseconds. */
    SETTLE_COUNT_MAX = 128,
    /* The worker begins no further one while it reads values of this many bytes for them. */
    SETTLE_BYTES_MAX = 16 << 20,
    /* Memberships of one host, counting retired ones until it has deleted them; at the limit, JOIN is answered BUSY. */
    MEMBERSHIP_COUNT_MAX = 3 * MAP_SHARD_COUNT_MAX,

    /* Earlier runs whose last commit a host remembers. A number of a still older run is believed to be its own. */
    PAST_RUN_COUNT_MAX = 64,
    /* Data directories of other hosts whose commit numbers a host keeps: four for each host of a cluster. */
    HEARD_COUNT_MAX = 4 * HOST_COUNT_MAX,

    /* A client. */
    INFLIGHT_DEFAULT = 1024,
    INFLIGHT_MAX = 4096,
    CONFIRM_PENDING_MAX = 1024,
    /* Decided registers whose latest tag a handle remembers, which saves their next write a round. */
    SEEN_TAG_COUNT = 1024,

    /* Mutating messages queued for a host's writer; further ones are answered BUSY. */
    QUEUE_MESSAGE_COUNT_MAX = 4096,
    /* The smallest memory limit for values in transit: half of it holds two of the largest values. */
    MEMORY_BYTES_MIN = 64 << 20,
    /* One commit: bounds its latency and the dirty pages that it holds in memory. */
    BATCH_MESSAGE_COUNT_MAX = 512,
    BATCH_BYTES_MAX = 64 << 20,
    /* Registers queued for trimming after their grace time; on overflow, a scan of all registers finds them. */
    SWEEP_PENDING_MAX = 1 << 16,
};

static_assert(DELTA_MAX + 1 < ENTRY_COUNT_MAX, "the entries that delta keeps must fit the list");
static_assert(KEY_SORT_RAW_BYTES_MAX < KEY_SORT_BYTES_MAX, "raw and shortened keys must differ in length");
static_assert(PACKET_PAYLOAD_BYTES_MAX > 2 * (int)AREG_VALUE_BYTES_MAX, "a whole value must fit a packet");
static_assert(FRAME_BYTES_MAX >= (int)AREG_VALUE_BYTES_MAX, "a whole value must fit a frame");
static_assert(FRAME_BYTES_MAX >= PACKET_HEADER_BYTES_MAX && FRAME_BYTES_MAX >= CLUSTER_ENCODED_BYTES_MAX &&
                  FRAME_BYTES_MAX >= KEY_PAGE_BYTES_MAX,
              "everything else that travels must fit a frame, too");
static_assert(PEER_QUEUE_BYTES_MAX > 2 * (PACKET_PAYLOAD_BYTES_MAX + PACKET_HEADER_BYTES_MAX), "packets must fit it");
static_assert(PIECE_BYTES_MAX >= (int)KEY_PAGE_BYTES_MAX && PIECE_BYTES_MAX >= (int)CLUSTER_ENCODED_BYTES_MAX,
              "only fragments are large");
static_assert(LINK_WINDOW_BYTES_MAX >= 2 * PIECE_BYTES_MAX, "one piece leaves while the other is on its way");
static_assert(BATCH_BYTES_MAX > (int)AREG_VALUE_BYTES_MAX, "a whole value must fit a commit");

#endif
