"""Generates counts and lists of invocations, in and near the forms that Perdure answers from its index."""
import random
from collections.abc import Callable

from expressions import split

# Both servers have the same values in these columns, and NULL in the same rows of the others.
VALUES = {name: split(text) for name, text in {
    "status": "'completed' ; 'suspended' ; 'running' ; 'Completed'",
    "target_service_name": "'Store' ; 'Task' ; 'Flow' ; 'Sto' ; ''",
    "target_handler_name": "'put' ; 'hold' ; 'sleep' ; 'fail' ; 'run'",
    "target_service_ty": "'service' ; 'virtual_object' ; 'workflow'",
    "completion_result": "'success' ; 'failure'",
    "target_service_key": "'a' ; 'B' ; '42' ; 'w1' ; 'none'",
}.items()}
TIMES = ["created_at", "modified_at", "completed_at"]
SIGNS = ["=", "=", "=", "!=", "<", "<=", ">", ">="]
PARTITION_KEYS = [0, 2**61, 2**62, 2**63 - 1, 2**63, 3 * 2**62, 2**64 - 1]


class IndexedQueries:
    """`moment` returns an expression for a time after or before the creation of all invocations."""

    def __init__(self, choices: random.Random, moment: Callable[[], str]) -> None:
        self.choices = choices
        self.moment = moment

    def comparison(self, table: str) -> str:
        pick = self.choices.choice
        name = pick(list(VALUES))
        value, other = pick(VALUES[name]), pick([*VALUES[name], "NULL"])
        sign, negation = pick(SIGNS), pick(["", "NOT "])
        forms = [f"{name} {sign} {value}", f"{name} = {value}", f"@opaque({value} {sign} {name})",
                 f"@opaque({name} {negation}IN ({value}, {other}))",
                 f"({name} IS {negation}DISTINCT FROM {other})",
                 f"{pick([name, 'pinned_deployment_id', *TIMES])} IS {negation}NULL",
                 f"{pick(TIMES)} {sign} {self.moment()}", f"{self.moment()} {sign} {pick(TIMES)}",
                 f"{pick(TIMES)} {negation}BETWEEN {self.moment()} AND {self.moment()}",
                 pick([f"journal_size {sign} 2", "id > 'inv_1a'", f"{name} {negation}LIKE '%e%'"])]
        if table == "sys_invocation_status":
            forms.append(f"partition_key BETWEEN {pick(PARTITION_KEYS)} AND {pick(PARTITION_KEYS)}")
        else:
            forms.append(f"status = {pick(VALUES['status'])}")
        return pick(forms)

    def condition(self, table: str, depth: int) -> str:
        if depth == 0 or self.choices.random() < 0.3:
            return self.comparison(table)
        form = self.choices.choice(["({} AND {})", "({} AND {})", "({} OR {})", "NOT ({} AND {})"])
        return form.format(self.condition(table, depth - 1), self.condition(table, depth - 1))

    def query(self) -> tuple[str, bool]:
        """Return a query, and whether both servers must return its rows in the same order."""
        pick = self.choices.choice
        table = pick(["sys_invocation", "sys_invocation", "sys_invocation_status"])
        rows = table if self.choices.random() < 0.15 else f"{table} WHERE {self.condition(table, 2)}"
        groups = ", ".join(self.choices.sample(list(VALUES), pick([1, 1, 2, 3])))
        time, direction = pick(TIMES), pick(["", " DESC"])
        aggregate = pick(["count(*)", "count(*)", f"count({pick([*VALUES, *TIMES, 'id', 'pinned_deployment_id'])})",
                          f"count(DISTINCT {pick([*VALUES, 'pinned_deployment_id'])})",
                          f"count(*) FILTER (WHERE {self.comparison(table)})",
                          f"date_trunc('year', {pick(['min', 'max'])}({time}))",
                          f"first_value(id ORDER BY created_at{direction})"])
        # The servers create the invocations in the same order, but may complete them in different orders.
        order = f"created_at{direction}{pick(['', ', id', ', id DESC'])}"
        page = f"LIMIT {pick([0, 1, 3, 50])} OFFSET {pick([0, 0, 2])}"
        return pick([
            (f"SELECT {aggregate} AS a FROM {rows}", False),
            (f"SELECT {groups}, count(*) AS n, {aggregate} AS a FROM {rows} GROUP BY {groups}", False),
            (f"SELECT {groups} FROM {rows} GROUP BY {groups} HAVING count(*) > 1 ORDER BY {groups} LIMIT 2", True),
            (f"SELECT DISTINCT {groups} FROM {rows}", False),
            (f"SELECT id, target FROM {rows} ORDER BY {order} {page}", True),
            (f"SELECT id, status FROM {rows} ORDER BY {time}{direction}, id LIMIT 100", False),
        ])
