# Braid, Apache-2.0.
"""The columns of the core matrix on the way out. Each check takes the test case and a class of core_readers.

A record that must not arrive is followed by one of Ada's that must, which is usually labelled "end".
"""

import itertools

from core_scene import TIMEOUT_S, Scene, fresh, produce, wait

READ, DENY_BOB = "allow read topic:{t}", "deny read mqtt:{t}/bob/#"
ONLY_ADA = ("allow read mqtt:{t}/ada/#", "allow replay mqtt:{t}/ada/#")
GAP_METRIC = "braid_reader_gap_records_total"


def reader_of(scene, row, acls, write):
    """A reader of what `write` writes: from the log, unless the reader is live."""
    if not row.is_live:
        write()
    reader = row(scene, *acls)
    if row.is_live:
        write()
    return reader


def reader_of_both(case, row, *acls):
    """A reader of a new topic with one record of Bob and one of Ada."""
    scene = Scene(case).create()
    return reader_of(scene, row, acls, lambda: (scene.write(scene.bob, "bob"), scene.write(scene.ada, "end")))


def assert_reads(reader, *labels):
    reader.read(labels[-1])
    reader.scene.case.assertIsNone(reader.refusal, "the reader was refused")
    reader.scene.case.assertCountEqual(reader.labels, labels)


def assert_denied(reader):
    reader.scene.case.assertEqual((reader.read("end"), reader.refusal), ([], reader.denial))


def assert_reads_only_ada(reader):
    if reader.filters_by_key:
        assert_reads(reader, "end")
    else:
        assert_denied(reader)


def topic_acl(case, row):
    assert_denied(reader_of_both(case, row, "allow read topic:another", "allow write topic:{t}"))
    assert_reads(reader_of_both(case, row, READ), "bob", "end")


def key_acl(case, row):
    # Allows add up, and only a deny that can match narrows them.
    assert_reads(reader_of_both(case, row, READ, ONLY_ADA[0], "deny read mqtt:another/#"), "bob", "end")
    assert_reads_only_ada(reader_of_both(case, row, READ, DENY_BOB))
    assert_reads_only_ada(reader_of_both(case, row, *ONLY_ADA[: 1 if row.is_live else 2]))


def tenant(case, row):
    outside = Scene(case).create()
    scene = Scene(case, fresh("n"), topic=outside.topic).create()

    def write():
        outside.write(outside.ada, "outside")
        scene.write(scene.ada, "end")

    assert_reads(reader_of(scene, row, ["allow read topic:*"], write), "end")


def history(case, row):
    scene = Scene(case).create()
    scene.write(scene.ada, "old")
    reader = row(scene, "allow read mqtt:{t}/#")
    scene.write(scene.ada, "end")
    if row.is_live:
        assert_reads(reader, "end")
        return
    # It may be refused, or begin at the end.
    case.assertNotIn("old", reader.read("end"))
    assert_reads_only_ada(reader_of_both(case, row, "allow read mqtt:{t}/#", ONLY_ADA[1]))


def assert_loses_bob(reader):
    """A change takes a moment to reach an open connection. From then on, it gets none of Bob's records."""
    scene, rounds = reader.scene, itertools.count()

    def misses_bob():
        number = next(rounds)
        scene.write(scene.bob, f"bob {number}")
        scene.write(scene.ada, f"ada {number}")
        return f"bob {number}" not in reader.read(f"ada {number}")

    wait(misses_bob, "the reader no longer gets Bob's records")
    scene.case.assertTrue(misses_bob(), "the reader gets Bob's records again")


def revocation(case, row):
    reader = reader_of_both(case, row, READ)
    assert_reads(reader, "bob", "end")
    reader.scene.acls(reader.user, add=[DENY_BOB])
    assert_loses_bob(reader)
    case.assertEqual(reader.refusal, None if row.filters_by_key else row.denial)

    reader = reader_of_both(case, row, READ)
    assert_reads(reader, "bob", "end")
    if row.reports_revocation:
        reader.scene.acls(reader.user, remove=[READ])
        reader.read()
    else:
        reader.scene.acls(reader.user, add=ONLY_ADA[: 1 if row.is_live else 2], remove=[READ])
    assert_loses_bob(reader)


def aborted(case, row):
    scene = Scene(case).create()

    def write():
        producer = scene.producer(transactional_id=scene.topic)
        producer.list_topics(scene.topic, TIMEOUT_S)
        producer.init_transactions(TIMEOUT_S)
        for label, finish in ("aborted", producer.abort_transaction), ("committed", producer.commit_transaction):
            producer.begin_transaction()
            case.assertIsNone(produce(producer, scene.topic, [(scene.ada, scene.value(label))]))
            finish(TIMEOUT_S)
        scene.write(scene.ada, "end")

    reader = reader_of(scene, row, [READ], write)
    reader.read("committed")
    assert_reads(reader, "committed", "end")


def compressed(case, row):
    scene = Scene(case).create()
    batches = {codec: [f"{codec} 1", f"{codec} 2"] for codec in ("gzip", "snappy", "lz4", "zstd")}

    def write():
        for codec, labels in batches.items():
            # The client compresses only what gets smaller.
            records = [(scene.ada, scene.value(label, padding=1000)) for label in labels]
            case.assertIsNone(produce(scene.producer(compression_type=codec, linger_ms=1000), scene.topic, records))

    assert_reads(reader_of(scene, row, [READ], write), *itertools.chain(*batches.values()))


def tiered(case, row):
    scene = Scene(case).create(config={"remote.storage.enable": "true", "local.retention.ms": "0"})
    for label in "cold 1", "cold 2":
        scene.write(scene.ada, label)
    wait(scene.is_only_in_the_store, "the records have left the local disk")
    reader = row(scene, READ)
    scene.write(scene.ada, "end")
    assert_reads(reader, "cold 1", "cold 2", "end")


def gap(case, row):
    """The log's start passes a paused reader. Trimming moves it as retention does, but at a known moment."""
    scene = Scene(case).create()
    scene.write(scene.ada, "first")
    reader, counted = row(scene, READ), scene.metric(GAP_METRIC)
    assert_reads(reader, "first")
    reader.pause()
    doomed = [f"doomed {number}" for number in range(16 if row.reads_ahead else 3)]
    for label in doomed:
        scene.write(scene.ada, label, padding=500_000 if row.reads_ahead else 0)
    scene.write(scene.ada, "end")
    scene.admin("POST", f"/api/v1/topics/{scene.topic}/trim", {"before": str(1 + len(doomed))})
    reader.resume()
    labels = reader.read("end")
    case.assertEqual(reader.refusal, row.out_of_range)
    if row.out_of_range:
        case.assertEqual(labels, ["first"])
        return
    missed = len(doomed) + 2 - len(labels)
    case.assertGreater(missed, 0, "the reader was not behind")
    case.assertEqual(labels, ["first", *doomed[:-missed], "end"])
    reader.await_gap_report(missed)
    if row.counts_gaps:
        wait(
            lambda: scene.metric(GAP_METRIC) - counted == missed,
            lambda: f"{GAP_METRIC} rises by {missed}, not by {scene.metric(GAP_METRIC) - counted}",
        )
