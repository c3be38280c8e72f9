"""Checks learn.py on made-up runs, whose probes have known needs."""
import random
import unittest

from learn import Need, Run, Target, format_table, learn, parse_table


def made_up_runs():
    chance = random.Random(1)
    runs = []
    for _ in range(3000):
        choices = {f"noise#{number}": chance.randrange(1000) for number in range(30)}
        choices |= {name: chance.randrange(1000) for name in ("backups#0", "knob#0")}
        marks = {"probe.frequent"} if choices["backups#0"] < 500 else set()
        if choices["knob#0"] < 300:
            choices["knob#1"] = chance.randrange(1000)
            if choices["knob#1"] < 200 and choices["backups#0"] < 500 and chance.random() < 0.5:
                marks.add("probe.rare")
        runs.append(Run("generated", marks, choices))
    return runs


class Learning(unittest.TestCase):
    runs = made_up_runs()

    def test_finds_the_needs_of_the_rare_probe_and_nothing_else(self):
        (target,) = learn([], self.runs, self.runs)
        self.assertEqual(target.mark, "probe.rare")
        self.assertEqual(sorted(target.needs),
                         [Need("backups#0", 0, 500), Need("knob#0", 0, 300), Need("knob#1", 0, 200)])
        self.assertTrue(3 <= target.percent <= 12, target.percent)

    def test_drops_a_need_that_the_runs_contradict(self):
        (target,) = learn([Target("probe.rare", "generated", 5, [Need("knob#1", 500, 900), Need("noise#3", 0, 800)])],
                          self.runs, self.runs)
        self.assertEqual({need.choice for need in target.needs}, {"backups#0", "knob#0", "knob#1"})

    def test_reads_what_it_writes(self):
        table = [Target("probe.a", "cluster", 7, [Need("a#0", 0, 300)]), Target("probe.b", "backup", 1)]
        self.assertEqual(parse_table(format_table(table)), table)


if __name__ == "__main__":
    unittest.main()
