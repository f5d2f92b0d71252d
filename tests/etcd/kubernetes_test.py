#!/usr/bin/python3
"""Kubernetes' API server, scheduler and controllers on three members, through a leader kill, a
rolling restart and compactions. Needs root. `--server etcd` is the control run."""

import concurrent.futures
import http.client
import itertools
import json
import pathlib
import re
import ssl
import tempfile
import threading

from tests.clients import harness
from tests.etcd import servers
from tests.etcd.client import COMPACTED, Failure
from tests.kubernetes import control_plane
from tests.kubernetes.control_plane import WAIT_SECONDS, ApiError, ControlPlane, sandbox

OPTIONS = ["--etcd-compaction-interval=10s", "--event-ttl=20s"]
CONTROLLERS = ["deployment", "replicaset", "namespace"]
CHANGING = "/api/v1/namespaces/changing/configmaps"
GONE = 410


def api_server():
    return control_plane.program("KVORUM_KUBE_APISERVER", "kube-apiserver")


def wait_until(condition, what):
    return harness.wait_until(condition, what, WAIT_SECONDS, 0.2)


def version(item):
    return int(item["metadata"]["resourceVersion"])


def names(items):
    return [item["metadata"]["name"] for item in items]


class Changes:
    """One thread creates, updates and deletes config maps. Another one watches them on a single
    request, which the API server must keep complete through all faults."""

    def __init__(self, api):
        self.api = api
        self.acknowledged, self.events = [], []  # (type, name, count)
        self.versions = []
        self.ending = threading.Event()
        context = ssl.create_default_context(cafile=api.authority)
        self.link = http.client.HTTPSConnection(
            "127.0.0.1", control_plane.API_PORT, timeout=WAIT_SECONDS, context=context
        )
        start = version(json.loads(api.request("GET", CHANGING)))
        headers = {"Authorization": f"Bearer {api.token}"}
        self.link.request("GET", f"{CHANGING}?watch=1&resourceVersion={start}", None, headers)
        self.response = self.link.getresponse()
        self.threads = concurrent.futures.ThreadPoolExecutor()
        self.writer, self.watcher = self.threads.submit(self.write), self.threads.submit(self.watch)

    def write(self):
        for number in itertools.count():
            if self.ending.wait(0.05):
                self.api.disconnect()
                return
            name = f"map-{number}"
            body = {"metadata": {"name": name}, "data": {"count": "1"}}
            try:
                self.api.request("POST", CHANGING, body)
                self.acknowledged.append(("ADDED", name, "1"))
                self.api.request("PATCH", f"{CHANGING}/{name}", {"data": {"count": "2"}})
                self.acknowledged.append(("MODIFIED", name, "2"))
                if number % 3:
                    self.api.request("DELETE", f"{CHANGING}/{name}")
                    self.acknowledged.append(("DELETED", name, "2"))
            except ApiError as error:
                if error.status < 500 and error.status != 429:
                    raise

    def watch(self):
        for line in self.response:
            event = json.loads(line)
            assert event["type"] != "ERROR", event
            item = event["object"]
            if item["metadata"]["name"] == "last":
                return
            self.versions.append(version(item))
            self.events.append((event["type"], item["metadata"]["name"], item["data"]["count"]))
        raise AssertionError("the API server has ended the watch")

    def go_on(self):
        def enough():
            for each in (self.writer, self.watcher):
                if each.done():
                    each.result()
            return len(self.events) >= goal

        goal = len(self.acknowledged) + 30
        wait_until(enough, "the watch gets more changes")

    def finish(self):
        self.ending.set()
        self.writer.result()
        self.api.request("POST", CHANGING, {"metadata": {"name": "last"}})
        self.watcher.result(WAIT_SECONDS)
        self.response.close()
        self.link.close()


class Kubernetes:
    """The test. A subclass chooses `has_cache`."""

    def setUp(self):
        self.cluster = self.enterContext(servers.cluster(self.kind, proxied=False))
        servers.wait_serving(*self.cluster.nodes)
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="kvorum-test-"))
        self.api = ControlPlane(pathlib.Path(folder), api_server())
        self.addCleanup(self.api.stop)
        urls = [servers.url(node) for node in self.cluster.nodes]
        options = OPTIONS if self.has_cache else [*OPTIONS, "--watch-cache=false"]
        self.api.start(urls, options, CONTROLLERS)
        for number in range(2):
            self.api.add_machine(f"machine-{number}")
        for name in ("changing", "paged", "apps"):
            self.api.call("POST", "namespaces", body={"metadata": {"name": name}})
        wait_until(lambda: self.api.list("serviceaccounts", "apps"), "the controllers run")
        self.replicas = 0

    def stored(self, key, **fields):
        with servers.connect(self.cluster.wait_leader()) as client:
            return client.outcome("Range", key=key, **fields)

    def deploy(self):
        labels = {"app": "web"}
        pod = {"containers": [{"name": "web", "image": "none"}], "terminationGracePeriodSeconds": 0}
        template = {"metadata": {"labels": labels}, "spec": pod}
        spec = {"replicas": 0, "selector": {"matchLabels": labels}, "template": template}
        self.api.call("POST", "deployments", "apps", {"metadata": {"name": "web"}, "spec": spec})

    def scale_up(self):
        def scheduled():
            pods = self.api.list("pods", "apps")
            return [bool(pod["spec"].get("nodeName")) for pod in pods] == [True] * self.replicas

        self.replicas += 2
        self.api.call("PATCH", "deployments/web", "apps", {"spec": {"replicas": self.replicas}})
        wait_until(scheduled, f"{self.replicas} pods are created and scheduled")

    def add_map(self, name):
        return self.api.call("POST", "configmaps", "paged", {"metadata": {"name": name}})

    def page(self, token=""):
        return self.api.call("GET", f"configmaps?limit=25&continue={token}", "paged")

    def check_pages(self):
        """Later pages show the state of the first one. Returns the first page."""
        created = [self.add_map(f"map-{number:03}") for number in range(110)]
        pages = [self.page()]
        self.assertEqual(pages[0]["metadata"]["remainingItemCount"], 85)
        self.add_map("map-050-later")
        self.api.call("DELETE", "configmaps/map-060", "paged")
        self.api.call("PATCH", "configmaps/map-070", "paged", {"data": {"changed": "yes"}})
        with self.assertRaisesRegex(ApiError, "^409"):
            self.api.call("PUT", "configmaps/map-070", "paged", created[70])
        while token := pages[-1]["metadata"].get("continue"):
            pages.append(self.page(token))
        items = [item for page in pages for item in page["items"]]
        self.assertEqual([each["metadata"] for each in items], [e["metadata"] for e in created])
        self.assertEqual({version(page) for page in pages}, {version(pages[0])})
        return pages[0]

    def reads_from_cache(self):
        line = r'apiserver_watch_cache_consistent_read_total{fallback="false".*"true"} (\d+)'
        return sum(map(int, re.findall(line, self.api.request("GET", "/metrics"))))

    def check_consistent_list(self):
        """After a write of another kind, the cache learns only from progress that it is current."""
        before = self.reads_from_cache()
        body = {"metadata": {"generateName": "secret-"}}
        written = version(self.api.call("POST", "secrets", "paged", body))
        self.assertGreaterEqual(version(self.api.call("GET", "limitranges", "paged")), written)
        if self.has_cache and self.kind == "kvorum":  # etcd 3.4.23 is too old for this
            self.assertGreater(self.reads_from_cache(), before)

    def check_compaction(self, page):
        def is_compacted():
            found = self.stored(b"any", revision=version(page))
            return isinstance(found, Failure) and found.text == COMPACTED

        def has_expired():
            try:
                return not self.page(page["metadata"]["continue"])
            except ApiError as error:
                return error.status == GONE

        wait_until(is_compacted, "the API server has compacted")
        wait_until(has_expired, "the token of an old page has expired")

    def add_event(self):
        about = {"kind": "Pod", "namespace": "apps", "name": "web"}
        event = {"metadata": {"name": "brief"}, "involvedObject": about}
        self.api.call("POST", "events", "apps", event)
        self.assertNotEqual(self.stored(b"/registry/events/apps/brief").kvs[0].lease, 0)

    def check_changes(self, changes):
        changes.finish()
        acknowledged = set(changes.acknowledged)
        self.assertEqual([e for e in changes.events if e in acknowledged], changes.acknowledged)
        self.assertEqual(changes.versions, sorted(set(changes.versions)))
        kinds = {name: kind for kind, name, _ in changes.events}
        left = [name for name, kind in kinds.items() if kind != "DELETED"]
        self.assertCountEqual(names(self.api.list("configmaps", "changing")), [*left, "last"])

    def test_the_control_plane_works_through_faults_and_compactions(self):
        def everything_works():
            changes.go_on()
            self.scale_up()
            self.check_consistent_list()
            self.api.check()

        changes = Changes(self.api)
        self.addCleanup(changes.ending.set)
        self.deploy()
        page = self.check_pages()
        self.add_event()
        everything_works()
        servers.kill_leader(self.cluster)
        everything_works()
        self.check_compaction(page)
        servers.restart_one_by_one(self.cluster, everything_works)
        wait_until(lambda: "brief" not in names(self.api.list("events", "apps")), "its lease ends")
        self.check_changes(changes)
        self.api.call("DELETE", "deployments/web", "apps")
        wait_until(lambda: not self.api.list("pods", "apps"), "the pods are collected")
        self.api.call("DELETE", "namespaces/paged")
        wait_until(lambda: "paged" not in names(self.api.list("namespaces")), "a namespace is gone")


class WithWatchCache(Kubernetes, servers.TestCase):
    has_cache = True


class WithoutWatchCache(Kubernetes, servers.TestCase):
    has_cache = False


if __name__ == "__main__":
    api_server()
    harness.require_program("openssl")
    sandbox.enter_namespaces()
    servers.main()
