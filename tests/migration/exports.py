"""Reads and rewrites exports, as another tool would by the manual."""
import hashlib
import json
import pathlib


def items_of(folder):
    return [json.loads(line) for part in sorted(pathlib.Path(folder).glob("part-*.jsonl"))
            for line in part.read_bytes().splitlines()]


def of_kind(items, kind):
    return [item[kind] for item in items if kind in item]


def write_export(folder, items):
    part = "".join(json.dumps(item) + "\n" for item in items).encode()
    listed = {"name": "part-0000001.jsonl", "bytes": len(part), "sha256": hashlib.sha256(part).hexdigest()}
    folder.mkdir(exist_ok=True)
    (folder / listed["name"]).write_bytes(part)
    (folder / "manifest.json").write_text(json.dumps({"format": "perdure-export", "version": 1, "parts": [listed]}))


def contents(items):
    """What must not depend on the number of partitions: all items, and the order of those that wait."""
    schema = {name: value for name, value in items[0]["cluster"]["schema"].items() if name != "version"}
    return (schema, sorted(json.dumps(item, sort_keys=True) for item in items[1:]),
            [item for item in items if item.keys() & {"lock", "queued", "turn"}])


def exported(site, source, name, *flags):
    code, _, err = site.perdure("export", "--from", source, "--to", site.folder / name, *flags)
    if code != 0:
        raise RuntimeError(f"export from {source}: {err}")
    return items_of(site.folder / name)
