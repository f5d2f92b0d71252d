#!/usr/bin/env python3
"""The troubleshooting page has an entry for each alert that is shipped, and for no other. Each
problem that a node can find has an alert."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
RULES = (ROOT / "tools/monitoring/alerts.yml").read_text(encoding="utf-8")
PAGE = (ROOT / "docs/operations/troubleshooting.md").read_text(encoding="utf-8")


def problems():
    """{name: (severity, consequence and remedy)} from the node's table."""
    source = (ROOT / "src/server/health/problems.cc").read_text(encoding="utf-8")
    rows = re.findall(r'\{"(\w+)", Severity::k(\w+),\s+".*?",\s+"(.*?)",\s+"(.*?)"\}', source)
    return {name: (severity.lower(), " ".join(texts)) for name, severity, *texts in rows}


class Alerts(unittest.TestCase):
    maxDiff = None

    def test_each_alert_has_an_entry_with_its_severity(self):
        shipped = re.findall(r"(?s)- alert: (\w+).*?severity: (\w+)", RULES)
        entries = re.findall(r"(?m)^### (Kvorum\w+)\n\W*(\w+)", PAGE)
        self.assertTrue(shipped)
        self.assertEqual(len(shipped), RULES.count("alert:"))
        self.assertCountEqual([(name, word.lower()) for name, word in entries], shipped)

    def test_each_problem_has_an_alert_with_its_consequence_and_remedy(self):
        alerts = re.findall(r"(?m)^### (Kvorum\w+)\n\n\*\*\w+\*\*, `(\w+)`", PAGE)
        self.assertTrue(alerts)
        self.assertCountEqual([name for _, name in alerts], problems())
        for alert, name in alerts:
            rule = RULES.split(f"- alert: {alert}\n")[1].split("- alert:")[0]
            severity, text = problems()[name]
            self.assertIn(f"severity: {severity}", rule)
            self.assertIn(text, rule)


if __name__ == "__main__":
    unittest.main()
