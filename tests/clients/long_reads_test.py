"""Tests that a long read, which runs on a background thread, sees one consistent state while its key is modified."""

from harness import encode, repeating, wire


def test_ListIsRotatedMeanwhile_EachReplyShowsOneState(shape):
    numbers = range(50_000)
    rotator = shape.connect()
    assert rotator.do("RPUSH", "list", *numbers) == len(numbers)
    head, elements = encode(*numbers).split(b"\n", 1)
    rotations = repeating(lambda: rotator.must("RPOPLPUSH", "list", "list"), pause_s=0.001)
    with rotations, wire.Connection(shape.entry.port) as reader:
        for _ in range(20):
            reader.socket.sendall(encode("LRANGE", "list", 0, -1))
            assert reader.file.readline() == head + b"\n"
            is_a_rotation = reader.file.read(len(elements)) in 2 * elements
            assert is_a_rotation
