"""A thin gRPC client for etcd's API. It sends exactly what a test specifies, to one member, and
repeats nothing."""

import ctypes
import pathlib
import queue
import threading

from tests.clients import harness
from tests.etcd.messages import PATHS, class_of

grpc = harness.import_grpc()

# gRPC shuts down with its last channel, and a race in that aborts the process. So one is leaked.
ctypes.pythonapi.Py_IncRef(ctypes.py_object(grpc.insecure_channel("unix:/dev/null")))

CANCELLED, UNKNOWN, INVALID_ARGUMENT, DEADLINE_EXCEEDED, NOT_FOUND = range(1, 6)
PERMISSION_DENIED, RESOURCE_EXHAUSTED, FAILED_PRECONDITION = range(7, 10)
OUT_OF_RANGE, UNIMPLEMENTED, INTERNAL, UNAVAILABLE = range(11, 15)
UNAUTHENTICATED = 16
COMPACTED = "etcdserver: mvcc: required revision has been compacted"
FUTURE = "etcdserver: mvcc: required revision is a future revision"
NO_LEASE = "etcdserver: requested lease not found"
REQUIRE_LEADER = [("hasleader", "true")]
EVERYTHING = (b"\0", b"\0")

OPTIONS = {
    "grpc.max_receive_message_length": -1,
    "grpc.max_send_message_length": -1,
    "grpc.enable_http_proxy": 0,
    "grpc.enable_retries": 0,
    "grpc.use_local_subchannel_pool": 1,  # each client has its own connection
    "grpc.initial_reconnect_backoff_ms": 100,
    "grpc.max_reconnect_backoff_ms": 100,
}


class Failure(Exception):
    """A call has ended with this gRPC status. Code 0 is the regular end of a stream."""

    def __init__(self, code, text):
        super().__init__(code, text)
        self.code, self.text = code, text

    @staticmethod
    def of(error):
        return Failure(error.code().value[0], error.details() or "")


def encoded(method, request, fields):
    if request is None:
        request = class_of(method, "Request")(**fields)
    return request if isinstance(request, bytes) else request.SerializeToString()


class Stream:
    """A call with streams in both directions. It reads only a few messages ahead of the test."""

    def __init__(self, channel, method, metadata, timeout):
        self.requests = queue.SimpleQueue()
        begin = channel.stream_stream(PATHS.get(method, method))
        self.call = begin(iter(self.requests.get, None), metadata=metadata)
        self.begin(method, timeout)

    def begin(self, method, timeout):
        self.method, self.timeout = method, timeout
        self.responses = queue.SimpleQueue()
        self.room = threading.Semaphore(4)
        self.stall = threading.Lock()  # while a test holds it, no further message is asked for
        self.ended = None
        threading.Thread(target=self.read, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def read(self):
        try:
            for data in self.call:
                self.responses.put(data)
                self.room.acquire()
                with self.stall:
                    pass
            self.responses.put(Failure(0, ""))
        except grpc.RpcError as error:
            self.responses.put(Failure.of(error))

    def send(self, request=None, **fields):
        """Takes a message, its bytes, or its fields."""
        self.requests.put(encoded(self.method, request, fields))

    def poll(self, seconds):
        """The next response, or None if none arrives in time. Raises Failure at the end."""
        try:
            data = self.ended or self.responses.get(timeout=seconds)
        except queue.Empty:
            return None
        if isinstance(data, Failure):
            self.ended = data
            raise data
        self.room.release()
        return class_of(self.method, "Response").FromString(data)

    def receive(self):
        if (response := self.poll(self.timeout)) is None:
            raise TimeoutError(f"{self.method} has sent nothing for {self.timeout} s")
        return response

    def half_close(self):
        self.requests.put(None)

    def close(self):
        self.call.cancel()
        self.half_close()
        self.room.release(1 << 10)


class WatchStream(Stream):
    def create(self, key, range_end=b"", **fields):
        self.send(create_request={"key": key, "range_end": range_end, **fields})

    def cancel(self, watch_id):
        self.send(cancel_request={"watch_id": watch_id})

    def request_progress(self):
        self.send(progress_request={})

    def events(self, count):
        """Reads until it has at least this many events, of any watches."""
        events = []
        while len(events) < count:
            events += self.receive().events
        return events


class Client:
    def __init__(
        self,
        port,
        host="127.0.0.1",
        timeout=harness.REPLY_SECONDS,
        metadata=(),
        authority=None,
        tls=None,
        small_window=False,
    ):
        """`tls` has the paths of an authority's certificate, and maybe of a certificate and key."""
        self.port, self.timeout, self.metadata = port, timeout, list(metadata)
        options = OPTIONS | ({"grpc.default_authority": authority} if authority else {})
        if small_window:  # otherwise gRPC may buffer a message of any size for a stalled stream
            options["grpc.http2.bdp_probe"] = 0
        target = f"ipv6:[{host}]:{port}" if ":" in host else f"ipv4:{host}:{port}"
        if tls is None:
            self.channel = grpc.insecure_channel(target, list(options.items()))
            return
        trusted, *own = (pathlib.Path(path).read_bytes() for path in tls)
        credentials = grpc.ssl_channel_credentials(trusted, *reversed(own))
        self.channel = grpc.secure_channel(target, credentials, list(options.items()))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.channel.close()

    def call(self, method, request=None, timeout=None, **fields):
        """`method` is a name such as Range, or a whole path. Takes a message, its bytes, or its
        fields. Returns the response or raises Failure."""
        call = self.channel.unary_unary(PATHS.get(method, method))
        try:
            data = call(encoded(method, request, fields), timeout or self.timeout, self.metadata)
        except grpc.RpcError as error:
            raise Failure.of(error) from None
        return class_of(method, "Response").FromString(data)

    def outcome(self, method, request=None, **fields):
        """Like `call`, but returns a Failure instead of raising it."""
        try:
            return self.call(method, request, **fields)
        except Failure as failure:
            return failure

    def log_in(self, name, password):
        """Later calls have the token, which it also returns."""
        token = self.call("Authenticate", name=name, password=password).token
        self.metadata = [("token", token)]
        return token

    def stream(self, method):
        return Stream(self.channel, method, self.metadata, self.timeout)

    def watch(self):
        return WatchStream(self.channel, "Watch", self.metadata, self.timeout)

    def range(self, key, range_end=b"", **fields):
        return self.call("Range", key=key, range_end=range_end, **fields)

    def range_chunks(self, key, range_end=b"", **fields):
        with self.stream("RangeStream") as stream:
            stream.send(key=key, range_end=range_end, **fields)
            stream.half_close()
            try:
                while True:
                    yield stream.receive().range_response
            except Failure as end:
                if end.code != 0:
                    raise

    def put(self, key, value=b"", **fields):
        return self.call("Put", key=key, value=value, **fields)

    def delete(self, key, range_end=b"", **fields):
        return self.call("DeleteRange", key=key, range_end=range_end, **fields)

    def txn(self, compare=(), success=(), failure=()):
        return self.call("Txn", compare=compare, success=success, failure=failure)

    def compact(self, revision, **fields):
        return self.call("Compact", revision=revision, **fields)

    def grant(self, seconds, lease=0):
        return self.call("LeaseGrant", TTL=seconds, ID=lease)

    def revoke(self, lease):
        return self.call("LeaseRevoke", ID=lease)

    def keep_alive(self, lease):
        """One request on a stream of its own."""
        return self.call("LeaseKeepAlive", ID=lease)

    def time_to_live(self, lease, keys=False):
        return self.call("LeaseTimeToLive", ID=lease, keys=keys)

    def status(self):
        return self.call("Status")

    def revision(self):
        return self.range(b"\0", count_only=True).header.revision

    def contents(self):
        return {each.key: each.value for each in self.range(*EVERYTHING).kvs}
