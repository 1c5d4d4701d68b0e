"""What rules and dashboards ask for exists: every metric and label of theirs in the /metrics of a running broker, and
a real Prometheus with our own configuration scrapes it and computes every rule.

The broker has a TLS listener, a service that knows clients, passwords, a bridge and a second node, so that all metrics are there.
"""

import importlib.machinery
import importlib.util
import json
import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest
import urllib.parse
import urllib.request

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))

from harness import Program, OwnBrokerTest, free_port, main, needs, parse_metrics, wait_for  # noqa: E402
from support.certificates import Authority  # noqa: E402

DEPLOY = HERE.parents[1] / "deploy"
RULES = [DEPLOY / "prometheus/recording.rules.yml", DEPLOY / "prometheus/alerts.rules.yml"]
DASHBOARDS = sorted((DEPLOY / "grafana/dashboards").glob("*.json"))

# Names that come from Prometheus, not from a node, and its labels for every series.
FROM_PROMETHEUS = {"up"}
SCRAPED = {"instance", "job", "namespace", "service"}  # the last two on Kubernetes


def rule_expressions(text):
    """The expressions of a rule file of ours: on the line of `expr:`, or the deeper lines that follow `expr: |`."""
    found = []
    for match in re.finditer(r"^( +)expr: (.*)\n((?:\1 +.*\n)*)", text, re.MULTILINE):
        found.append(match.group(3) if match.group(2) == "|" else match.group(2))
    return found


def dashboard_expressions(text):
    return [target["expr"] for panel in json.loads(text)["panels"] for target in panel.get("targets", [])]


def recorded(text):
    return set(re.findall(r"^ +- record: (\S+)$", text, re.MULTILINE))


def selectors(expression):
    """(name, matchers) of each series that a PromQL expression asks for; matchers as {label: (operator, value)}."""
    found = []
    for match in re.finditer(r"(?<![\w:$\"])((?:[a-z_]+:)?(?:ternmq|process)_\w+(?::\w+)?|up)\b(\{[^}]*\})?", expression):
        matchers = {label: (operator, value) for label, operator, value in
                    re.findall(r'(\w+)\s*(=~|!~|!=|=)\s*"([^"]*)"', match.group(2) or "")}
        found.append((match.group(1), matchers))
    return found


def grouped_by(expression):
    return {label.strip() for labels in re.findall(r"\b(?:by|without|on) \(([^)]*)\)", expression) for label in labels.split(",")}


class Monitoring(OwnBrokerTest):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(cls.folder.cleanup)

    def start_whole(self):
        authority = Authority(self.folder.name)
        cert, key = authority.issue("server", "localhost")
        passwords = os.path.join(self.folder.name, "passwd")
        with open(passwords, "w", encoding="ascii"):
            pass
        seeds = [f"127.0.0.1:{free_port()}" for _ in range(2)]

        bridge = {"name": "b", "addresses": [f"127.0.0.1:{free_port()}"], "topics": [{"filter": "t"}]}
        sink = {"name": "s", "filter": "s", "http": {"url": f"http://127.0.0.1:{free_port()}/"}}

        def start(i):
            return self.start({"node.name": f"tern-{i}", "cluster.listen": seeds[i], "cluster.seeds": seeds, "cluster.expect": 2,
                               "auth.http.url": "http://127.0.0.1:9/", "auth.password_file": passwords, "bridges": [bridge],
                               "queues": [{"name": "q", "filter": "q", "partitions": 16}],
                               "sinks": [sink],
                               "hooks": [{"name": "h", "grpc": "unix:hook.sock", "intercept": {"topics": ["hooked"]}}]},
                              ready=False, listener={"type": "mqtts", "tls": {"cert": cert, "key": key}})

        nodes = [node.await_ready() for node in [start(0), start(1)]]
        return wait_for(lambda: [node for node in nodes if node.metric("ternmq_bridge_queue_max_bytes")
                                 and node.metric("ternmq_stream_bytes") is not None], "the bridge's queue and a partition")[0]

    def test_every_metric_and_label_exists(self):
        broker = self.start_whole()
        series = {}  # name -> [labels]
        for name, labels, _ in broker.metrics():
            series.setdefault(name, []).append(labels)
        names, wrong, asked = set().union(*(recorded(path.read_text()) for path in RULES)), [], 0
        sources = [(path, rule_expressions(path.read_text())) for path in RULES]
        sources += [(path, dashboard_expressions(path.read_text())) for path in DASHBOARDS]
        for path, expressions in sources:
            self.assertTrue(expressions, path)
            for expression in expressions:
                known = set(SCRAPED)
                found = selectors(expression)
                if not found:
                    wrong.append(f"{path.name}: asks for nothing of ours: {expression}")
                for name, matchers in found:
                    asked += 1
                    if name in names:
                        known |= set(name.partition(":")[0].split("_"))
                    elif name not in FROM_PROMETHEUS:
                        if name not in series:
                            wrong.append(f"{path.name}: no metric {name}")
                            continue
                        known |= {label for labels in series[name] for label in labels}
                        wrong += self.bad_matchers(path, name, matchers, series[name])
                unknown = grouped_by(expression) - known
                if unknown:
                    wrong.append(f"{path.name}: no label {', '.join(sorted(unknown))} in: {expression}")
        self.assertEqual(wrong, [])
        self.assertGreater(asked, 80)

    def bad_matchers(self, path, name, matchers, series):
        wrong = []
        for label, (operator, value) in matchers.items():
            if label in SCRAPED:
                continue
            have = {labels.get(label) for labels in series}
            values = value.split("|") if operator == "=~" else [value]
            wrong += [f"{path.name}: {name} never has {label}=\"{one}\"" for one in values if one not in have]
        return wrong

    def test_values_of_labels_in_rules_on_recorded_series_exist(self):
        """A matcher on a recorded series is checked against the metric that it is recorded from."""
        broker = self.start_whole()
        have = {}
        for name, labels, _ in broker.metrics():
            for label, value in labels.items():
                have.setdefault((name, label), set()).add(value)
        origin = {}
        for rule in re.finditer(r"- record: (\S+)\n +expr: (.*(?:\n {10}.*)*)", RULES[0].read_text()):
            origin[rule.group(1)] = [name for name, _ in selectors(rule.group(2))]
        checked = 0
        for expression in rule_expressions(RULES[1].read_text()):
            for name, matchers in selectors(expression):
                for label, (_, value) in matchers.items():
                    if name in origin and label not in SCRAPED:
                        checked += 1
                        for one in value.split("|"):
                            self.assertIn(one, have[origin[name][0], label], expression)
        self.assertGreater(checked, 1)

    def test_dashboards_are_what_their_tables_say(self):
        loader = importlib.machinery.SourceFileLoader("make_dashboards", str(DEPLOY / "grafana/make-dashboards"))
        module = importlib.util.module_from_spec(importlib.util.spec_from_loader("make_dashboards", loader))
        loader.exec_module(module)
        self.assertEqual([path.stem for path in DASHBOARDS], sorted(module.DASHBOARDS))
        for path in DASHBOARDS:
            title, rows = module.DASHBOARDS[path.stem]
            self.assertEqual(json.loads(path.read_text()), module.dashboard(path.stem, title, rows),
                             "run deploy/grafana/make-dashboards")
            ids = [panel["id"] for panel in json.loads(path.read_text())["panels"]]
            self.assertEqual(len(ids), len(set(ids)))

    @needs("prometheus")
    def test_prometheus_scrapes_it_and_computes_every_rule(self):
        broker = self.start_whole()
        home = os.path.join(self.folder.name, "prometheus")
        shutil.copytree(DEPLOY / "prometheus", home)
        config = os.path.join(home, "prometheus.yml")
        with open(config, encoding="utf-8") as file:
            text = file.read()
        self.assertIn('"ternmq:8080"', text)
        with open(config, "w", encoding="utf-8") as file:
            file.write(text.replace("ternmq:8080", f"127.0.0.1:{broker.admin_port}")
                       .replace("scrape_interval: 15s", "scrape_interval: 1s")
                       .replace("evaluation_interval: 15s", "evaluation_interval: 1s"))
        rules = os.path.join(home, "recording.rules.yml")
        with open(rules, encoding="utf-8") as file:
            text = file.read()
        with open(rules, "w", encoding="utf-8") as file:
            file.write(text.replace("interval: 30s", "interval: 1s"))
        port = free_port()
        command = ["prometheus", f"--config.file={config}", f"--storage.tsdb.path={home}/data",
                   f"--web.listen-address=127.0.0.1:{port}"]
        with Program(command):
            def ask(path, **query):
                url = f"http://127.0.0.1:{port}/api/v1/{path}?{urllib.parse.urlencode(query)}"
                try:
                    with urllib.request.urlopen(url, timeout=10) as answer:
                        return json.load(answer)["data"]
                except OSError:
                    return None

            def value(expression):
                data = ask("query", query=expression)
                return [float(one["value"][1]) for one in data["result"]] if data else []

            wait_for(lambda: value('up{job="ternmq"}') == [1.0], "Prometheus to scrape the broker", 60)
            wait_for(lambda: value("instance:ternmq_memory_used:ratio"), "a recorded series", 60)

            def health():
                groups = (ask("rules") or {"groups": []})["groups"]
                return {(rule["name"], rule["health"], rule.get("lastError", "")) for one in groups for rule in one["rules"]}

            wait_for(lambda: health() and all(state == "ok" for _, state, _ in health()), "every rule to be computed", 60)
            expected = sum(len(rule_expressions(path.read_text())) for path in RULES)
            self.assertEqual(len(health()), expected)
            # Dashboards ask for what their reader chose; a real parser takes every expression of theirs.
            for path in DASHBOARDS:
                for expression in dashboard_expressions(path.read_text()):
                    query = expression.replace("$instance", ".*").replace("$__rate_interval", "1m")
                    self.assertIsNotNone(ask("query", query=query), query)
                    self.assertEqual(value(query), [], "it shows a cluster that was not chosen")
            # Outside Kubernetes, Grafana finds no namespace and no service.
            nodes_up = dashboard_expressions((DEPLOY / "grafana/dashboards/overview.json").read_text())[0]
            wait_for(lambda: value(re.sub(r"\$namespace|\$service", "", nodes_up).replace("$instance", ".*")) == [1.0],
                     "one node up")


class PromqlOfOurs(unittest.TestCase):
    def test_rules_keep_the_labels_of_the_cluster(self):
        for expression in (one for path in RULES for one in rule_expressions(path.read_text())):
            self.assertNotRegex(expression, r"\b(by|on) \((?!job, namespace, service)|\b(sum|min|max|avg|count|group) ?\(")

    def test_dashboards_select_one_cluster(self):
        for expression in (one for path in DASHBOARDS for one in dashboard_expressions(path.read_text())):
            for _, matchers in selectors(expression):
                self.assertEqual([matchers.get("namespace"), matchers.get("service")],
                                 [("=", "$namespace"), ("=", "$service")], expression)

    def test_series_and_matchers_are_found(self):
        self.assertEqual(selectors('sum by (a) (rate(ternmq_x_total{reason=~"a|b",instance=~"$instance"}[5m])) > up'),
                         [("ternmq_x_total", {"reason": ("=~", "a|b"), "instance": ("=~", "$instance")}), ("up", {})])
        self.assertEqual(selectors('instance_reason:ternmq_x:rate5m{reason="q"} / process_open_fds'),
                         [("instance_reason:ternmq_x:rate5m", {"reason": ("=", "q")}), ("process_open_fds", {})])

    def test_both_forms_of_an_expression_are_read(self):
        text = "      - alert: A\n        expr: |\n          a\n            and b\n        for: 1m\n      - alert: B\n        expr: c > 1\n"
        self.assertEqual([one.split() for one in rule_expressions(text)], [["a", "and", "b"], ["c", ">", "1"]])

    def test_metrics_text_is_read(self):
        self.assertEqual(parse_metrics('a{b="c"} 1\n'), [("a", {"b": "c"}, 1.0)])


if __name__ == "__main__":
    main()
