"""An S3 service in memory, with behaviour that radosgw cannot be configured to have. It checks no signature."""
import base64
import bisect
import contextlib
import hashlib
import http.server
import os
import threading
import time
import urllib.parse

PAGE_KEYS = 1000


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def handle(self):
        with contextlib.suppress(ConnectionError):  # The tests kill their servers.
            super().handle()

    def key(self):
        return urllib.parse.unquote(urllib.parse.urlsplit(self.path).path).removeprefix("/bucket").lstrip("/")

    def etag(self):
        stored = self.server.objects.get(self.key())
        return None if stored is None else hashlib.md5(stored).hexdigest()

    def reply(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in {"content-length": len(body), "etag": f'"{self.etag()}"', **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def refuse(self, status, code):
        self.reply(status, f"<Error><Code>{code}</Code></Error>".encode())

    def do_PUT(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        time.sleep(self.server.write_seconds)
        has_checksum = self.headers["content-md5"] == base64.b64encode(hashlib.md5(body).digest()).decode()
        has_changed = "if-match" in self.headers and self.headers["if-match"].strip('"') != self.etag()
        if self.server.has_object_lock and not has_checksum:
            self.refuse(400, "InvalidRequest")
        elif ("if-none-match" in self.headers and self.etag()) or (has_changed and not self.server.ignores_if_match):
            self.refuse(412, "PreconditionFailed")
        else:
            self.server.objects[self.key()] = body
            self.reply(200)

    def do_GET(self):
        if not self.key():
            self.list_keys(dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query)))
        elif (body := self.server.objects.get(self.key())) is not None:
            self.reply(200, body)
        else:
            self.refuse(404, "NoSuchKey")

    def do_HEAD(self):
        self.do_GET()

    def do_DELETE(self):
        self.server.objects.pop(self.key(), None)
        self.reply(204, x_amz_delete_marker=str(self.server.has_object_lock).lower())

    def list_keys(self, query):
        keys = sorted(key for key in set(self.server.objects) - self.server.unlisted if key.startswith(query["prefix"]))
        rest = keys[bisect.bisect_right(keys, query.get("continuation-token", query.get("start-after", ""))):]
        page_keys = PAGE_KEYS
        if self.server.lists_backwards:
            rest, page_keys = [key for key in reversed(keys) if key < query.get("continuation-token", "~")], 2
        page = rest[:page_keys]
        self.server.listed_keys += len(page)
        text = "".join(f"<Contents><Key>{key}</Key></Contents>" for key in page)
        if len(rest) > page_keys:
            text += f"<IsTruncated>true</IsTruncated><NextContinuationToken>{page[-1]}</NextContinuationToken>"
        self.reply(200, f"<ListBucketResult>{text}</ListBucketResult>".encode())


@contextlib.contextmanager
def odd_store(has_object_lock=False, ignores_if_match=False, lists_backwards=False):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as store:
        store.objects, store.unlisted, store.listed_keys, store.write_seconds = {}, set(), 0, 0
        store.has_object_lock, store.ignores_if_match = has_object_lock, ignores_if_match
        store.lists_backwards = lists_backwards
        store.url = f"s3://bucket?endpoint=http://127.0.0.1:{store.server_port}"
        store.environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")} | {
            "AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_EC2_METADATA_DISABLED": "true"}
        threading.Thread(target=store.serve_forever, daemon=True).start()
        try:
            yield store
        finally:
            store.shutdown()
