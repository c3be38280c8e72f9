"""Purged and cleared bytes leave every file of every node, under --erase-within.

    erasure.py SERVER HANDLERS
"""
import contextlib
import os
import pathlib
import secrets
import sys
import time

from bank import PATIENT, Site, insist, run, sql, wait_until


def files_with(nodes, text):
    """Compression may shorten the beginning of a random text, but leaves most of it as it is."""
    pieces = [text[at:at + 12].encode() for at in (8, 20)]
    found = []
    for node in nodes:
        for folder, _, names in os.walk(node.folder):
            for name in names:
                with contextlib.suppress(FileNotFoundError):
                    content = pathlib.Path(folder, name).read_bytes()
                    found += [f"{folder}/{name}"] * any(piece in content for piece in pieces)
    return found


def erases(size):
    def script(binary, folder):
        with Site(binary, folder) as site:
            nodes = site.cluster(size, "--erase-within", "1m", "--replication", str(min(size, 2)))
            site.register(nodes[0])
            small, large, state, kept = (secrets.token_urlsafe(length) for length in (30, 9000, 30, 30))
            for text in (small, large):
                insist(nodes[0], "ingress", "POST", "/Echo/echo", text)
            for key, text in (("cleared", state), ("kept", kept)):
                insist(nodes[0], "ingress", "POST", f"/Blob/{key}/remember", text)
            deleted = (small, large, state)
            wait_until(lambda: all(any("/snapshots/" in file for file in files_with(nodes, text)) for text in deleted),
                       PATIENT, "the texts are in the tables and snapshots")

            insist(nodes[0], "admin", "POST", "/services/Blob/state", {"object_key": "cleared", "new_state": {}})
            insist(nodes[0], "admin", "POST", "/jobs", {"action": "purge", "filter": "status = 'completed'"})
            wait_until(lambda: not sql(nodes[0], "select id from sys_invocation"), PATIENT, "everything is purged")
            with contextlib.suppress(RuntimeError):
                wait_until(lambda: time.sleep(2) or not any(files_with(nodes, text) for text in deleted),
                           2 * PATIENT, "erasure")
            for text in deleted:
                left = files_with(nodes, text)
                yield f"a text of {len(text)} bytes has left the files of {size} nodes: {left}", not left

            for node in nodes:
                node.kill()
                node.launch()
            for node in nodes:
                node.wait_ready()
            yield "other state is kept", sql(nodes[0], "select value_utf8 from state") == [{"value_utf8": f'"{kept}"'}]

    return script


if __name__ == "__main__":
    sys.exit(run(erases(1), erases(3)))
