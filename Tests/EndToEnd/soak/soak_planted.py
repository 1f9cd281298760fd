"""Each check of the soak test accepts a correct run, and finds a violation that is planted in it."""

import itertools
import unittest
from collections import namedtuple

import soak_checks as checks
import soak_plan as plan

Flow = namedtuple("Flow", "name origin destination sink is_ordered is_exact hub devices has_broker has_log", defaults=["inbox", False, False, None, 1, False, False])
OUT, IN, ELSEWHERE, FIFO = Flow("out", "a", "b"), Flow("in", "b", "a"), Flow("elsewhere", "b", "c"), Flow("fifo", "a", "a", "inbox", True)
EXACT = Flow("exact", "a", "c", is_ordered=True, is_exact=True, hub="b", devices=2)


class LedgerTests(unittest.TestCase):
    def setUp(self):
        self.ledger = checks.Ledger()

    def send(self, flow, now=1):
        event, text = self.ledger.offer(flow, now)
        event.acknowledged = now + 1
        return text

    def test_only_an_acknowledged_event_must_arrive(self):
        self.ledger.receive(("b", "inbox"), f'{{"text": "{self.send(OUT)}"}}')
        self.ledger.offer(OUT, 1)
        self.assertEqual(self.ledger.missing(5) + self.ledger.wrong(), [])
        self.send(OUT)
        self.assertRegex(*self.ledger.missing(5), r"out: 1 acknowledged .* \[2\]")

    def test_a_letter_is_missing_until_it_is_redriven(self):
        for queue in ("dead", "kept"):
            text = self.send(OUT)
            self.ledger.receive(("a", queue), text)
            self.assertEqual(len(self.ledger.missing(5)), 1)
            self.ledger.receive(("b", "inbox"), text)
            self.assertEqual(self.ledger.missing(5) + self.ledger.wrong(), [])
        self.assertEqual(self.ledger.totals(), {"delivered by a redrive": 2})

    def test_only_the_sender_may_keep_a_letter(self):
        self.ledger.receive(("b", "kept"), self.send(OUT))
        self.assertEqual(self.ledger.wrong(), ["('b', 'kept') got event 0 of out"])

    def test_a_restore_may_lose_only_what_followed_its_backup(self):
        for flow, now in itertools.product((OUT, IN, ELSEWHERE, Flow("mqtt", "a", "a", has_broker=True)), (1, 15, 25)):
            self.send(flow, now)
        self.ledger.excuse(["a"], backup=10, stop=20)
        self.assertEqual([text.rpartition(": ")[2] for text in self.ledger.missing(30)], ["[0, 2]", "[2]", "[0, 1, 2]", "[2]"])

    def test_altered_invented_and_misdirected_events_are_found(self):
        text = self.send(OUT)
        for account, body in (("b", text[:-1]), ("b", checks.mark("out", 1)), ("b", "{}"), ("c", text)):
            self.ledger.receive((account, "inbox"), body)
        self.assertEqual((len(self.ledger.wrong()), len(self.ledger.missing(5))), (4, 1))

    def test_a_fifo_queue_may_repeat_but_not_reorder(self):
        first, second, third, fourth = (self.send(FIFO) for _ in range(4))
        for text in (first, second, first, fourth):
            self.ledger.receive(("a", "inbox"), text)
        self.assertEqual(self.ledger.wrong(), [])
        self.ledger.receive(("a", "inbox"), third)
        self.assertEqual(self.ledger.wrong(), ["fifo: messages arrived out of order"])

    def test_each_device_has_its_own_order(self):
        texts = [self.send(EXACT) for _ in range(4)]
        for number in (1, 3, 2):
            self.ledger.receive(("c", "inbox"), texts[number])
        self.assertEqual(self.ledger.wrong(), [])
        self.ledger.receive(("c", "inbox"), texts[0])
        self.assertEqual(self.ledger.wrong(), ["exact: messages arrived out of order"])

    def test_a_rewind_owes_each_event_exactly_once_more(self):
        flow = Flow("log", "a", "c", is_exact=True, has_log=True)
        text = self.send(flow)
        self.ledger.receive(("c", "inbox"), text, "m1")
        self.ledger.rewind(flow)
        self.ledger.receive(("c", "inbox"), text, "m1")
        self.assertEqual(len(self.ledger.missing(5)), 1)
        self.ledger.receive(("c", "inbox"), text, "m2")
        self.assertEqual(self.ledger.missing(5) + self.ledger.wrong(), [])
        self.ledger.receive(("c", "inbox"), text, "m3")
        self.assertEqual(len(self.ledger.wrong()), 1)
        self.ledger.doubt(text)
        self.assertEqual(self.ledger.wrong(), [])

    def test_only_a_restore_excuses_a_second_message_or_a_dead_letter(self):
        first, second = self.send(EXACT), self.send(EXACT)
        for _ in range(2):
            self.ledger.receive(("c", "inbox"), first, "m1")
        self.assertEqual(self.ledger.wrong(), [])
        self.ledger.receive(("c", "inbox"), first, "m2")
        self.ledger.receive(("b", "dead"), second)
        self.assertEqual(self.ledger.wrong(), ["exact: event 0 is in ['m1', 'm2']", "exact: event 1 is a dead letter"])
        self.ledger.excuse(["b"], backup=0, stop=5)
        self.assertEqual(self.ledger.wrong(), [])

    def test_dead_letters_and_old_events_are_no_traffic(self):
        self.ledger.receive(("b", "inbox"), self.send(OUT, 1))
        self.ledger.receive(("a", "dead"), self.send(OUT, 5))
        self.assertEqual((self.ledger.stalled(1), self.ledger.stalled(5)), ([], ["out"]))


class DeploymentTests(unittest.TestCase):
    def test_each_account_has_the_one_expected_host(self):
        self.assertEqual(checks.wrong_hosts({"a": "west"}, {"west": ["a"], "east": []}), [])
        for west, east in ((["a"], ["a"]), ([], []), ([], ["a"]), (["a", "removed"], [])):
            self.assertEqual(len(checks.wrong_hosts({"a": "west"}, {"west": west, "east": east})), 1)

    def test_only_a_refusal_proves_a_revocation(self):
        self.assertEqual([len(checks.working({"key": outcome})) for outcome in ("refused", "accepted", "timed out")], [0, 1, 1])

    def test_the_doctor_speaks_exactly_while_traffic_stalls(self):
        cases = itertools.product(([], ["flow"]), ([], ["finding"]))
        self.assertEqual([len(checks.wrong_diagnosis(*case)) for case in cases], [0, 1, 1, 0])

    def test_a_leak_is_growth_but_a_warm_up_or_a_sawtooth_is_not(self):
        for figure, slack in checks.SLACK.items():
            shapes = [[min(n, 9) for n in range(30)], [n % 8 for n in range(30)]]
            shapes += [[n + n % 3 for n in range(30)], [n * 0.2 for n in range(30)]]
            self.assertEqual([len(checks.growing("node", figure, [n * slack for n in shape])) for shape in shapes], [0, 0, 1, 1])


class PlanTests(unittest.TestCase):
    @staticmethod
    def first(seed, kinds=tuple(plan.KINDS)):
        return list(itertools.islice(plan.steps(seed, kinds), 7 + sum(map(len, plan.KINDS.values()))))

    def test_the_seed_decides_the_steps(self):
        self.assertEqual(self.first(1), self.first(1))
        self.assertNotEqual(self.first(1), self.first(2))

    def test_a_round_has_every_action(self):
        every = {(kind, variant) for kind, variants in plan.KINDS.items() for variant in variants}
        self.assertLess(every, {step[:2] for step in self.first(3)})

    def test_the_kinds_can_be_limited(self):
        self.assertEqual({step.kind for step in self.first(4, ["move", "restore"])}, {"move", "restore"})
        self.assertEqual({step[:2] for step in self.first(4, ["restore:moved"])}, {("restore", "moved")})


if __name__ == "__main__":
    unittest.main()
