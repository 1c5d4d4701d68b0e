"""The chart's PrometheusRule: each release watches only itself, and values change single alerts."""

import json
import pathlib
import re
import subprocess
import tempfile
import unittest

from helm_test import CHART, SETS, TOP, main, manifests, of_kind, render, yaml
from monitoring_test import needs, selectors


def make_values(alerts):
    return {**SETS["monitored"], "prometheusRule": {"enabled": True, "alerts": alerts}}


def render_spec(values, **options):
    return of_kind(manifests(values, **options), "PrometheusRule")[0]["spec"]


def index_rules(spec):
    return {rule.get("alert") or rule["record"]: rule for group in spec["groups"] for rule in group["rules"]}


@unittest.skipIf(yaml is None, "not installed: python3-yaml")
class Rules(unittest.TestCase):
    def test_every_selector_names_the_monitored_service(self):
        objects = manifests(make_values({}))
        wanted = of_kind(objects, "ServiceMonitor")[0]["spec"]["selector"]["matchLabels"]
        service, = [one["metadata"]["name"] for one in of_kind(objects, "Service")
                    if wanted.items() <= one["metadata"]["labels"].items()]
        for name, rule in index_rules(render_spec(make_values({}))).items():
            scopes = {(matchers.get("namespace"), matchers.get("service")) for _, matchers in selectors(rule["expr"])}
            self.assertEqual(scopes, {(("=", "iot"), ("=", service))}, name)

    def test_another_scrape_configuration_gets_the_rules_unchanged(self):
        files = [yaml.safe_load((CHART / f"rules/{name}.rules.yml").read_text()) for name in ("recording", "alerts")]
        self.assertEqual(render_spec({"prometheusRule": {"enabled": True}})["groups"], files[0]["groups"] + files[1]["groups"])

    def test_values_change_only_what_they_name(self):
        page = (TOP / "deploy/docs/monitoring.md").read_text()
        example = re.search(r"```yaml\n(prometheusRule:.*?)```", page, re.DOTALL).group(1)
        alerts = yaml.safe_load(example)["prometheusRule"]["alerts"]
        alerts["TernmqSinkDown"] = {"enabled": True, "expr": 'ternmq_sink_up {sink="up"}<uptime', "annotations": {"team": "data"}}
        scope = 'namespace="iot",service="release-ternmq-headless"'
        expected = index_rules(render_spec(make_values({})))
        del expected["TernmqDeadLetters"]
        expected["TernmqMessagesDropped"]["labels"]["severity"] = "critical"
        expected["TernmqMemoryHigh"] |= {"expr": f"instance:ternmq_memory_used:ratio{{{scope}}} > 0.9", "for": "15m"}
        expected["TernmqSinkDown"]["expr"] = f'ternmq_sink_up {{{scope},sink="up"}}<uptime'
        expected["TernmqSinkDown"]["annotations"]["team"] = "data"
        self.assertEqual(index_rules(render_spec(make_values(alerts))), expected)

    def test_mistakes_are_refused(self):
        for alerts, text in (({"TernmqNodeDwon": {"enabled": False}}, "no alert is named TernmqNodeDwon"),
                             ({"TernmqNodeDown": {"disabled": True}}, "disabled"),
                             ({"TernmqNodeDown": {"for": "5 min"}}, "pattern")):
            code, _, error = render(make_values(alerts))
            self.assertNotEqual(code, 0, alerts)
            self.assertIn(text, error)

    @needs("promtool")
    def test_releases_share_a_prometheus(self):
        """Release b has disabled the alert that a raises. Release c has targets only in another namespace."""
        releases = {"a": {}, "b": {"TernmqMessagesDropped": {"enabled": False}}, "c": {}}
        series = [{"series": f'{metric}job="ternmq",namespace="{namespace}",service="{name}-ternmq-headless"}}', "values": "1x7"}
                  for namespace, name in (("iot", "a"), ("iot", "b"), ("other", "c"))
                  for metric in ("up{", 'ternmq_messages_dropped_total{reason="queue_full",')]
        expected = [{"labels": f'{{alertname="{alert}",namespace="iot",service="{name}-ternmq-headless"}}', "value": 1}
                    for name, alert in (("a", "TernmqMessagesDropped"), ("c", "TernmqNoTargets"))]
        check = {"expr": "count by (alertname, namespace, service) (ALERTS)", "eval_time": "7m", "exp_samples": expected}
        files = {name: render_spec(make_values(alerts), name=name) for name, alerts in releases.items()}
        files["test"] = {"rule_files": list(releases),
                         "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [check]}]}
        with tempfile.TemporaryDirectory() as folder:
            for name, content in files.items():
                pathlib.Path(folder, name).write_text(json.dumps(content))
            done = subprocess.run(["promtool", "test", "rules", "test"], cwd=folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    main()
