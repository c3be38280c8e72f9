"""Generates the queries of the differential SQL test from a seed."""
import dataclasses
import datetime
import random
import re
from collections.abc import Iterator

from expressions import Columns, Expressions, split
from indexed import IndexedQueries


@dataclasses.dataclass(frozen=True)
class Source:
    relation: str
    key: str  # no two rows have the same values in it
    columns: Columns


@dataclasses.dataclass(frozen=True)
class Query:
    sql: str
    is_ordered: bool
    equivalent: str = ""  # has the same rows, and avoids a known mistake of Restate


VALUES = """(VALUES
    (1, 5, 2.5, 'a', true, '2031-01-05 10:00:00'), (2, -3, -0.125, 'B', false, '2024-02-29 23:59:59.999'),
    (3, NULL, NULL, NULL, NULL, NULL), (4, 0, 0.0, '', true, '1969-12-31 23:59:59.5'),
    (5, 1700000000, 1e10, '10', false, '2023-11-14 22:13:20.123456'), (6, 5, 0.1, '2031-01-05', NULL, '2000-01-31')
    ) AS v(n, i, r, s, b, t)"""

# Only the columns that have the same values on both servers. They create an invocation at
# different times, but in the same year.
SOURCES = [
    Source(" ".join(VALUES.split()), "n", {
        "int": ["i", "n"], "real": ["r"], "text": ["s"], "bool": ["b"], "time": ["t::timestamp"],
        "date": ["t::timestamp::date"], "decimal": ["CAST(r AS DECIMAL(15, 3))"],
        "duration": ["(t::timestamp - TIMESTAMP '2024-03-01')"]}),
    Source("state", "service_key, key", {
        "int": ["key_length", "value_length", "partition_key"], "text": ["service_key", "key", "value_utf8", "scope"],
        "bytes": ["value"], "json": ["value_utf8"], "real": ["TRY_CAST(value_utf8 AS DOUBLE)"]}),
    Source("sys_invocation", "id", {
        "int": ["journal_size", "journal_commands_size", "retry_count"],
        "text": ["target", "status", "target_service_key", "idempotency_key", "completion_failure"],
        "time": ["date_trunc('year', completed_at)", "(date_trunc('year', created_at) + completion_retention)",
                 "scheduled_start_at"],
        "duration": ["completion_retention", "journal_retention"], "list": ["suspended_waiting_for_completions"],
        "bool": ["(completed_at >= created_at)", "(completed_at - created_at < INTERVAL '1 hour')"]}),
    Source("sys_journal", "id, index", {
        "int": ["index", "raw_length"], "text": ["entry_type", "name"], "bytes": ["raw"], "json": ["entry_json"],
        "time": ["to_timestamp_millis(json_get_int(entry_json, 'Command', 'Sleep', 'wake_up_time'))"]}),
    Source("sys_promise", "key", {
        "bool": ["completed"], "text": ["key", "completion_failure"], "bytes": ["completion_success_value"],
        "int": ["partition_key"], "json": ["completion_success_value_utf8"]}),
]

# A query whose last clause is ORDER BY, with or without LIMIT, has one right order.
SHAPES = split("""
    SELECT {any} AS a FROM @from ; SELECT {any} AS a FROM @from ; SELECT {any} AS a FROM @from
    SELECT {bool} AS a FROM @from ; SELECT @key FROM @from WHERE {bool} ; SELECT @key FROM @from WHERE {bool}
    SELECT {aggregate} AS a FROM @from ; SELECT {aggregate} AS a FROM @from WHERE {bool}
    SELECT {any} AS a, {aggregate} AS z FROM @from GROUP BY 1
    SELECT {bool} AS a, {aggregate} AS z FROM @from GROUP BY 1 HAVING count(*) > 1
    SELECT DISTINCT {any} AS a FROM @from ; SELECT @key, {any} AS a FROM @from ORDER BY a, @key
    SELECT @key, {any} AS a FROM @from ORDER BY a DESC, @key LIMIT 4 OFFSET 1
    SELECT {number} AS a FROM @from UNION ALL SELECT {number} ; SELECT {any} AS a FROM @from UNION SELECT {any}
    SELECT {T} AS a FROM @from EXCEPT SELECT {T} FROM @from ; SELECT {T} AS a FROM @from INTERSECT SELECT {T} FROM @from
    SELECT @key FROM @from WHERE {T} {=not} IN (SELECT {T} FROM @from)
    SELECT @key FROM @from WHERE {T} {=not} IN (SELECT {T} FROM @from) OR {bool}
    SELECT @key FROM @from WHERE {T} {=sign} (SELECT max({T}) FROM @from)
    WITH x AS (SELECT {T} AS a FROM @from), y AS (SELECT {T} AS z FROM @from) SELECT a, z FROM x LEFT JOIN y ON a = z
    SELECT @key, rank() OVER (ORDER BY {any}) AS a, lag({any}) OVER (ORDER BY @key) AS z FROM @from
    SELECT @key, sum({number}) OVER (PARTITION BY {bool} ORDER BY @key ROWS 2 PRECEDING) AS a FROM @from""")


def moment_near_now(choices: random.Random) -> str:
    """A time after or before the creation of all invocations, in one of the ways to write it."""
    minutes = choices.choice([1, 90, -300])
    zone = datetime.timezone(datetime.timedelta(hours=choices.choice([0, 2, -8])))
    moment = datetime.datetime.now(datetime.UTC) + datetime.timedelta(minutes=minutes)
    plain, zoned = f"'{moment:%Y-%m-%d %H:%M:%S}'", f"'{moment.astimezone(zone).isoformat()}'"
    seconds = int(moment.timestamp())
    return choices.choice([
        plain, zoned, f"TIMESTAMP {plain}", f"CAST({zoned} AS TIMESTAMP)", f"{plain}::timestamptz",
        f"to_timestamp({seconds})", f"to_timestamp_millis({seconds}000)", f"from_unixtime({seconds})",
        "current_timestamp", "now()", f"now() + INTERVAL '{minutes} minutes'", "current_date + 2"])


def with_explicit_null_test(sql: str) -> str:
    """Add a test for NULL to a query that ends in NOT IN over a whole source.

    No source is empty, so NULL never passes that test. Restate lets it pass if it simplifies the value to NULL.
    """
    test = re.fullmatch(r".* FROM @from WHERE (.*) NOT IN \(SELECT .* FROM @from\)", sql, re.DOTALL)
    return f"{sql} AND ({test[1]}) IS NOT NULL" if test else sql


def without_sliding_sum(sql: str) -> str:
    """Add up each window anew. Restate subtracts the row that leaves it, and so loses 10 after 1e20."""
    return re.sub(r"sum\((.*)\) OVER \((.*) ROWS 2 PRECEDING\)",
                  r"CASE WHEN count(\1) OVER (\2 ROWS 2 PRECEDING) > 0 THEN coalesce(lag(\1, 2) OVER (\2), 0)"
                  r" + coalesce(lag(\1) OVER (\2), 0) + coalesce(\1, 0) END", sql, flags=re.DOTALL)


def query_of(template: str, is_ordered: bool, relation: str = "") -> Query:
    # Restate combines two conditions on one value wrongly, unless they are inside a function.
    equivalent = without_sliding_sum(with_explicit_null_test(template)).replace("@opaque", "greatest")
    # Beside a binary value, its concat takes the bytes of an integer instead of the digits.
    equivalent = re.sub(r"\bconcat\(", "concat_ws('', ", equivalent)
    equivalent = equivalent.replace("@per_row", "array_element(make_array(")
    equivalent = equivalent.replace("@end", "), CAST(random() AS INT) + 1)")
    return Query(re.sub("@opaque|@per_row|@end", "", template).replace("@from", relation), is_ordered,
                 equivalent.replace("@from", relation))


def generate(seed: int) -> Iterator[Query]:
    choices = random.Random(seed)
    indexed = IndexedQueries(choices, lambda: moment_near_now(choices))
    while True:
        if choices.random() < 0.2:
            yield query_of(*indexed.query())
            continue
        if choices.random() < 0.03:
            column = choices.choice(["created_at", "completed_at", "to_timestamp(modified_at)"])
            sign = choices.choice(["<", "<=", ">", ">=", "=", "!="])
            yield Query(f"SELECT id FROM sys_invocation WHERE {column} {sign} {moment_near_now(choices)}", False)
            continue
        source, shape = choices.choice(SOURCES), choices.choice(SHAPES)
        sql = Expressions(choices, source.columns, source.key).expand(shape, choices.choice([0, 1, 1, 1, 2, 2]))
        yield query_of(sql, "@from ORDER BY" in shape, source.relation)
