"""Generates typed SQL expressions from a grammar.

A template names its operands in braces: `{int}` is any integer expression, and `{=sign}` is one of
the words in WORDS["sign"]. `{T}` is one type, chosen once for the whole template. `@opaque` marks an
expression that a rewrite for Restate hides from its optimizer. `@per_row` and `@end` enclose one that
the rewrite makes it evaluate for each row.
"""
import random
import re

Columns = dict[str, list[str]]  # the expressions that read a row, by type


def split(text: str) -> list[str]:
    return [each.strip() for line in text.strip().splitlines() for each in line.split(" ; ")]


WORDS = {name: split(text) for name, text in {
    "sign": "= ; != ; < ; <= ; > ; >= ; <> ; ==",
    "not": "NOT ; /**/",
    "unit": "'year' ; 'quarter' ; 'month' ; 'week' ; 'day' ; 'hour' ; 'minute' ; 'second' ; 'millisecond' ; 'DAY'",
    "part": "year ; quarter ; month ; week ; day ; hour ; minute ; second ; millisecond ; dow ; doy ; isodow",
    "span_part": "day ; hour ; minute ; second ; millisecond",
    "period_part": "day ; hour ; minute ; second",
    "short_period": "'1.5 seconds' ; '-1 minute -0.25 seconds' ; '2 days 58 seconds'",
    "small": "0 ; 1 ; 2 ; 3 ; -1 ; -2 ; 5",
    "pattern": r"'%' ; 'a%' ; '%A%' ; '_' ; '%\_%' ; '50\%%' ; '%é%' ; '%1' ; '_o%' ; '' ; '%e_' ; 'Store/%'",
    "key": "'n' ; 's' ; 'items' ; 'o' ; 'f' ; 'missing' ; 0 ; 1 ; 2",
    "stride": "'15 minutes' ; '1 hour' ; '7 days' ; '1 month' ; '90 seconds' ; '1 year'",
    "format": "'%Y-%m-%d %H:%M:%S' ; '%F %T%.3f' ; '%j %a %b %y' ; '%s'",
    "zone": "'UTC' ; '+02:00' ; '-05:30'",
    "int_type": "INT ; BIGINT ; SMALLINT ; INT UNSIGNED ; BIGINT UNSIGNED ; INTEGER",
    "real_type": "DOUBLE ; DOUBLE PRECISION ; REAL ; FLOAT",
    "decimal_type": "DECIMAL(12, 2) ; DECIMAL(25, 0) ; NUMERIC(30, 5) ; DECIMAL",
    "text_type": "TEXT ; VARCHAR ; STRING",
    "time_type": "TIMESTAMP ; TIMESTAMPTZ ; TIMESTAMP(3) ; TIMESTAMP(0) ; TIMESTAMP WITH TIME ZONE",
    "number_text": "'5' ; '10' ; '-3' ; '2.5' ; '007' ; '1e3'",
    "time_text": """'2031-01-05 10:00:00' ; '2031-01-05T10:00:00Z' ; '2031-01-05T12:00:00+02:00' ; '2031-01-05'
                    '2024-02-29 23:59:59.999' ; '2023-11-14T22:13:20.123456Z' ; '2000-02-29 00:00:00-08:00'""",
}.items()}

LITERALS = {name: split(text) for name, text in {
    "int": "0 ; 1 ; 2 ; 3 ; 7 ; 10 ; -1 ; -7 ; 100 ; 1700000000 ; 4294967296 ; 9007199254740993",
    "real": "0.0 ; 0.5 ; 2.5 ; -2.5 ; 1e3 ; 0.1 ; 3.0 ; 1e-7 ; 1e20 ; 1e999",
    "decimal": "CAST(1.25 AS DECIMAL(5, 2)) ; CAST(-7 AS DECIMAL(10, 0)) ; CAST('0.005' AS DECIMAL(6, 3))",
    "text": "'' ; 'a' ; 'B' ; 'n' ; '5' ; '10' ; ' x ' ; 'Zoë' ; 'a/b/c' ; '/' ; 'completed' ; 'it''s' ; 'true'",
    "bool": "true ; false",
    "bytes": "x'35' ; x'ff01' ; x''",
    "date": "DATE '2031-01-05' ; DATE '2024-02-29' ; DATE '1969-12-31'",
    "time": "TIMESTAMP {=time_text} ; {=time_text}::timestamp ; to_timestamp({=time_text}) ; to_timestamp(1700000000)",
    "interval": "INTERVAL '1 HOUR' ; INTERVAL '-90' MINUTE ; INTERVAL '1.5 seconds' ; '25 hours'::interval",
    # These are never compared: Restate orders them by months, then days, and Perdure by length.
    "period": """INTERVAL '1 HOUR' ; INTERVAL '1 day' ; INTERVAL '90' MINUTE ; INTERVAL '1 month' ; INTERVAL '-2 days'
                   INTERVAL '1.5 seconds' ; INTERVAL '1 year 2 days 3 hours' ; '25 hours'::interval""",
    "duration": "(TIMESTAMP '2031-01-05 10:00:01.5' - TIMESTAMP '2031-01-05 09:00:00')",
    "json": """'{"n":1.0,"s":"5","items":[null,false,"x"]}' ; '[1,[2],{"n":3}]'""",
    "list": "make_array(1, 2, 3) ; [2, NULL]",
}.items()}
TYPES = [name for name in LITERALS if name not in ("json", "list", "period")]
NUMBERS = ["int", "int", "real", "decimal"]

# These yield the type of `{T}`.
GENERIC = split("""
    coalesce({T}, {T}) ; nullif({T}, {T}) ; greatest({T}, {T}) ; least({T}, {T}, NULL)
    CASE WHEN {bool} THEN {T} ELSE {T} END ; CASE {int} WHEN {int} THEN {T} END""")

# The rounded decimal is cast, because Restate joins it wrongly otherwise. Milliseconds are taken only of
# short periods, because Restate drops the fraction of more than 2.147 seconds.
TEMPLATES = {name: split(text) for name, text in {
    "bool": """
        ({T} {=sign} {T}) ; ({T} {=sign} {T}) ; ({number} {=sign} {number}) ; ({any} {=sign} {any})
        ({time} {=sign} {=time_text}) ; ({date} {=sign} {time}) ; ({date} {=sign} {=time_text})
        ({number} {=sign} {=number_text}) ; ({duration} {=sign} {interval}) ; ({text} {=sign} {int})
        ({T} IS {=not} NULL) ; ({bool} IS {=not} TRUE) ; ({T} IS {=not} DISTINCT FROM {T})
        ({T} {=not} BETWEEN {T} AND {T}) ; ({time} BETWEEN {=time_text} AND {=time_text})
        @opaque({T} {=not} IN ({T}, {T})) ; @opaque({number} {=not} IN ({number}, {number}, NULL))
        @opaque({int} IN ({=number_text}, {int})) ; ({bool} AND {bool}) ; ({bool} OR {bool}) ; (NOT {bool})
        ({text} {=not} LIKE {=pattern}) ; ({text} {=not} ILIKE {=pattern}) ; starts_with({text}, {text})
        ends_with({text}, {text}) ; contains({text}, {text}) ; TRY_CAST({text} AS BOOLEAN) ; CAST({int} AS BOOLEAN)
        (({text}, {int}) {=sign} ({text}, {int})) ; (({text}, {int}) {=not} IN (('a', 1), ('n', 3)))
        json_contains({json}, {=key}) ; json_get_bool({json}, 'o', 'b') ; array_has({list}, {int})""",
    "int": """
        ({int} + {int}) ; ({int} - {int}) ; ({int} * {=small}) ; ({int} / {int}) ; ({int} % {int}) ; (- {int})
        abs({int}) ; ({int} & {int}) ; CAST({number} AS {=int_type}) ; TRY_CAST({any} AS {=int_type})
        {bool}::int ; CAST({time} AS BIGINT) ; CAST({duration} AS BIGINT) ; length({text}) ; octet_length({text})
        strpos({text}, {text}) ; ascii({text}) ; date_part('{=part}', {time}) ; date_part('{=part}', {date})
        date_part('{=span_part}', {duration}) ; date_part('{=period_part}', {period}) ; to_unixtime({time})
        date_part('millisecond', INTERVAL {=short_period})
        json_get_int({json}, {=key}) ; json_length({json}) ; cardinality({list}) ; array_length({list})
        array_element({list}, {=small}) ; ({date} - {date})""",
    "real": """
        ({real} + {number}) ; ({number} - {real}) ; ({real} * {number}) ; ({number} / {real}) ; ({real} % {int})
        CAST({number} AS {=real_type}) ; TRY_CAST({any} AS {=real_type}) ; round({number}) ; floor({number})
        round({real}, {=small}) ; ceil({number}) ; trunc({real}) ; abs({real}) ; sqrt(abs({number})) ; (- {real})
        power({number}, 2) ; ln({int}) ; coalesce({number}, {real}) ; CASE WHEN {bool} THEN {int} ELSE {real} END
        date_part('epoch', {time}) ; date_part('epoch', {duration}) ; json_get_float({json}, {=key})
        nvl({number}, {number}) ; greatest({number}, {number})""",
    "decimal": """
        CAST({number} AS {=decimal_type}) ; TRY_CAST({text} AS {=decimal_type}) ; ({decimal} + {int})
        ({decimal} - {decimal}) ; ({decimal} * {decimal}) ; ({decimal} / {int}) ; ({decimal} % {decimal})
        CAST(round({decimal}, {=small}) AS DECIMAL(30, 5)) ; abs({decimal})""",
    "text": """
        CAST({any} AS {=text_type}) ; {any}::text ; ({text} || {text}) ; ({text} || {any}) ; concat({any}, {any})
        concat_ws({text}, {any}, {text}) ; lower({text}) ; upper({text}) ; trim({text}) ; ltrim({text}, {text})
        substr({text}, {=small}) ; substring({text} FROM {=small} FOR 2) ; left({text}, {=small})
        right({text}, {=small}) ; lpad({text}, 5, {text}) ; replace({text}, {text}, {text}) ; reverse({text})
        split_part({text}, {text}, {=small}) ; repeat({text}, {=small}) ; to_char({time}, {=format})
        ({json} ->> {=key}) ; ({json} -> {=key} ->> {=key}) ; json_get_str({json}, {=key})
        json_get_json({json}, {=key}) ; encode({bytes}, 'hex') ; array_to_string({list}, ',')
        CASE WHEN {bool} THEN {text} ELSE {number} END ; ifnull({text}, {any}) ; CAST({period} AS TEXT)""",
    "bytes": "CAST({text} AS BYTEA)",
    "date": "CAST({time} AS DATE) ; ({date} + {period}) ; ({date} - {=small}) ; TRY_CAST({text} AS DATE)",
    "time": """
        ({time} + {period}) ; ({time} - {period}) ; ({time} + {duration}) ; date_trunc({=unit}, {time})
        date_bin(INTERVAL {=stride}, {time}) ; date_bin({=stride}, {time}, TIMESTAMP '2001-01-01 00:00:07')
        CAST({time} AS {=time_type}) ; CAST({date} AS {=time_type}) ; CAST({int} AS {=time_type})
        TRY_CAST({text} AS TIMESTAMP) ; to_timestamp({number}) ; to_timestamp({time}) ; to_timestamp_millis({int})
        to_timestamp_seconds({time}) ; from_unixtime({int}) ; ({time} AT TIME ZONE {=zone})
        coalesce({time}, {=time_text})""",
    "interval": "({interval} + {interval}) ; ({interval} - {interval}) ; (- {interval})",
    "period": "({period} + {period}) ; ({period} - {period}) ; (- {period})",
    "duration": "({time} - {time}) ; ({duration} + {duration}) ; ({duration} - {duration})",
    "json": "json_get_json({json}, {=key})",
    "list": "make_array({int}, {int})",
}.items()}

# None has both min and max: Restate's result for the two together varies from run to run.
AGGREGATES = split("""
    count(*) ; count({any}) ; count(DISTINCT {any}) ; min({any}) ; max({any}) ; sum({number}) ; avg({number})
    sum(DISTINCT {int}) ; avg({duration}) ; sum({duration}) ; coalesce(avg({int}), 0) ; bool_and({bool})
    bool_or({bool}) ; count(*) FILTER (WHERE {bool}) ; median({number}) ; stddev({int} % 1000)
    var_pop({int} % 1000)
    sum({int}) / count(*) ; max({time}) - TIMESTAMP '2024-01-01' ; round(100.0 * count({any}) / count(*), 1)
    string_agg({text}, ',' ORDER BY @key) ; array_agg({int} ORDER BY @key DESC) ; first_value({any} ORDER BY @key)
    last_value({any} ORDER BY {T}, @key) ; percentile_cont(0.25) WITHIN GROUP (ORDER BY {int})""")


class Expressions:
    """Writes expressions over the rows of one source. `key` orders those rows totally."""

    def __init__(self, choices: random.Random, columns: Columns, key: str) -> None:
        self.choices = choices
        self.columns = columns
        self.key = key

    def of_type(self, name: str, depth: int) -> str:
        if depth > 0 and self.choices.random() < 0.75:
            if name in TYPES and self.choices.random() < 0.15:
                return self.expand(self.choices.choice(GENERIC), depth - 1, name)
            return self.expand(self.choices.choice(TEMPLATES[name]), depth - 1)
        if name in self.columns and self.choices.random() < 0.65:
            return self.choices.choice(self.columns[name])
        return self.expand(self.choices.choice(LITERALS[name]), 0)

    def expand(self, template: str, depth: int, shared_type: str | None = None) -> str:
        shared = shared_type or self.choices.choice(TYPES)

        def fill(match: re.Match[str]) -> str:
            if match[1]:
                return self.choices.choice(WORDS[match[2]])
            if match[2] == "aggregate":
                return self.expand(self.choices.choice(AGGREGATES), depth)
            name = self.choices.choice({"T": [shared], "any": TYPES, "number": NUMBERS}.get(match[2], [match[2]]))
            operand = self.of_type(name, depth)
            # In a group, Restate's minimum of infinity is the largest finite number.
            if name == "real" and template.startswith(("min(", "max(")):
                return f"nullif(nullif({operand}, 1e999), -1e999)"
            # Restate evaluates an IN list once without rows, and takes what a CASE then yields for a constant.
            # These functions become a CASE too.
            if template.startswith("@opaque") and re.search(r"CASE|coalesce|nvl|ifnull", operand):
                operand = f"@per_row{operand}@end"
            # Adding zero turns -0.0 into 0.0. In IN and JOIN, Restate's plan decides whether they are equal.
            return f"({operand} + 0.0)" if name == "real" and re.search(" (IN|JOIN) ", template) else operand

        return re.sub(r"\{(=?)(\w+)\}", fill, template).replace("@key", self.key)
