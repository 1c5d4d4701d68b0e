"""Each alert fires for what it is about, on that node alone, and says what the run-book calls it.

Usage: alerts_test.py SOURCE_DIR      Needs promtool; without it the test is skipped.

Times are minutes of made-up history, one sample a minute. In every case the node `bad` has the trouble and the
node `good` is near it but has not.
"""

import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

# alert: [(metric, labels, samples of the bad node, samples of the good node)], minutes until it must fire, its own labels.
# Samples as promtool writes them: "0+60x9" is 0, 60, 120 ... (ten of them).
CASES = {
    "TernmqNodeDown": ([("up", 'job="ternmq"', "1x3 0x5 1x14", "1x23"),
                        ("ternmq_starting", 'job="ternmq"', "0x3 stale _x5 1x13", "1 0x22")], 10, {"job": "ternmq"}),
    "TernmqQuorumLost": ([("ternmq_quorum_lost", "", "0 1x20", "0 1 0x19")], 5, {}),
    "TernmqStoreStuck": ([("ternmq_store_oldest_request_seconds", "", "0+60x9", "0+60x3 9 15 0x4"),
                          ("ternmq_lease_remaining_seconds", "", "1.5x9", "0x3 1.5x6")], 5, {}),
    "TernmqShardsUnderReplicated": ([("ternmq_under_replicated_shards", "", "16x30", "16x12 0x18")], 25, {}),
    "TernmqNodeCutOff": ([("ternmq_lease_remaining_seconds", "", "1.5 0x20", "1.5 0 1.5x19")], 5, {}),
    "TernmqRestarts": ([("process_start_time_seconds", 'job="ternmq"', "1 2 3 4x10", "1 2x12")], 8, {"job": "ternmq"}),
    "TernmqAuthFailures": ([("ternmq_auth_total", 'provider="password",result="refused"', "0+120x30", "0+30x30"),
                            ("ternmq_auth_total", 'provider="password",result="accepted"', "0+900x30", "0+900x30")], 20,
                           {"result": "refused"}),
    "TernmqTenantQuotaReached": ([("ternmq_quota_rejections_total", 'quota="max_sessions"', "0+1x30", "0 1x29"),
                                  ("ternmq_quota_rejections_total", 'quota="publish_rate"', "0+900x30", "0+900x30")], 15,
                                 {"quota": "max_sessions"}),
    "TernmqAuthUnavailable": ([("ternmq_auth_total", 'provider="http",result="busy"', "0+1x30", "0x30")], 10, {}),
    "TernmqAuthServiceLeftAlone": ([("ternmq_auth_http_broken", "", "1x10", "0x10")], 5,
                                   {"alias": "TernmqAuthCircuitBreakerOpen"}),
    "TernmqReloadRefused": ([("ternmq_auth_reloads_total", 'result="failed"', "0x3 1x20", "1x23"),
                             ("ternmq_auth_reloads_total", 'result="done"', "0x3 1x20", "0x3 1x20")], 5, {"result": "failed"}),
    "TernmqReconnectStorm": ([("ternmq_connects_total", 'result="accepted"', "0+2000x30", "0+2000x30"),
                              ("ternmq_connections", "", "5000x30", "50000x30")], 15, {}),
    "TernmqSessionsTakenOver": ([("ternmq_sessions_taken_over_total", "", "0+120x30", "0+30x30")], 20, {}),
    "TernmqClientsTurnedAway": ([("ternmq_connections_refused_total", 'reason="max_connections"', "0+60x30", "0+6x30"),
                                 ("ternmq_connections_turned_away_total", 'reason="rate"', "0+60x30", "0+6x30")], 15,
                                {"alias": "TernmqConnectionsRejected"}),
    "TernmqCertificateExpires": ([("ternmq_tls_certificate_not_after_seconds", 'listener="l"', "1200000x20", "1300000x20")], 15,
                                 {"listener": "l"}),
    "TernmqCertificateExpiresNow": ([("ternmq_tls_certificate_not_after_seconds", 'listener="l"', "170000x20", "180000x20")], 15,
                                    {"listener": "l"}),
    "TernmqTlsFilesRefused": ([("ternmq_tls_files_refused", 'listener="l"', "1x20", "0x20")], 10, {"listener": "l"}),
    "TernmqMemoryHigh": ([("ternmq_memory_used_bytes", "", "85x20", "75x20"),
                          ("ternmq_memory_budget_bytes", "", "100x20", "100x20")], 10, {}),
    "TernmqMemoryFull": ([("ternmq_memory_used_bytes", "", "96x20", "94x20"),
                          ("ternmq_memory_budget_bytes", "", "100x20", "100x20")], 5, {}),
    "TernmqFilesRunOut": ([("process_open_fds", 'job="ternmq"', "600x20", "500x20"),
                           ("ternmq_reserved_fds", 'job="ternmq"', "300x20", "300x20"),
                           ("process_max_fds", 'job="ternmq"', "1000x20", "1000x20")], 10, {"job": "ternmq"}),
    "TernmqSlowTurns": ([("ternmq_turn_seconds_bucket", 'le="0.05"', "0+90x30", "0+100x30"),
                         ("ternmq_turn_seconds_bucket", 'le="0.5"', "0+100x30", "0+100x30"),
                         ("ternmq_turn_seconds_bucket", 'le="+Inf"', "0+100x30", "0+100x30")], 20, {}),
    "TernmqSlowAcknowledgements": ([("ternmq_publish_ack_seconds_bucket", 'path="durable",le="0.5"', "0+90x30", "0+100x30"),
                                    ("ternmq_publish_ack_seconds_bucket", 'path="durable",le="5"', "0+100x30", "0+100x30"),
                                    ("ternmq_publish_ack_seconds_bucket", 'path="durable",le="+Inf"', "0+100x30", "0+100x30")],
                                   20, {"path": "durable"}),
    "TernmqQueuesGrow": ([("ternmq_queued_messages", "", "100000+1000x90", "200000+0x90")], 80, {}),
    "TernmqDiskFull": ([("ternmq_disk_full", "", "1x5", "0x5"), ("ternmq_journal_full", "", "0x5", "0x5")], 3, {}),
    "TernmqDiskFilling": ([("ternmq_disk_free_bytes", "", "1000000-1000x480", "1000000-100x480")], 475, {}),
    "TernmqSlowSync": ([("ternmq_journal_sync_seconds_bucket", 'le="0.05"', "0+90x30", "0+100x30"),
                        ("ternmq_journal_sync_seconds_bucket", 'le="0.5"', "0+100x30", "0+100x30"),
                        ("ternmq_journal_sync_seconds_bucket", 'le="+Inf"', "0+100x30", "0+100x30")], 20, {}),
    "TernmqDiskStalling": ([("ternmq_journal_slow", "", "1x10", "0x4 1 0x5")], 5, {}),
    "TernmqSlowDiskDemoted": ([("ternmq_slow_disk_demoted", "", "0x23", "0x23"),
                               ("ternmq_slow_disk_demotions_total", "", "0x3 1x20", "1x23")], 8, {}),
    "TernmqReplicasDiffer": ([("ternmq_replicas_differ_total", 'wrong="this"', "0x3 1x20", "1x23")], 8,
                             {"wrong": "this", "alias": "TernmqReplicasDiverged"}),
    "TernmqHookFailing": ([("ternmq_hook_failures_total", 'hook="h",call="intercept",cause="timeout"', "0+1x30", "0x7 9x20")], 10,
                          {"hook": "h"}),
    "TernmqBridgeDefinitionsDiffer": ([("ternmq_bridge_definition_differs", 'bridge="b"', "1x30", "0x10 1x10 0x10")], 20,
                                      {"bridge": "b"}),
    "TernmqLogLinesDropped": ([("ternmq_log_lines_dropped_total", "", "0x3 7x20", "7x23")], 8, {}),
}

# Alerts about a bridge in the whole cluster: [(metric, bridge, node, samples)], minutes, the bridges that must fire.
# A move from node a to node b must neither raise an alert nor delay one.
BRIDGE_CASES = {
    "TernmqBridgeDisconnected": ([("ternmq_bridge_connected", "bad", "a", "0x20"),
                                  ("ternmq_bridge_connected", "bad", "b", "1 0x19"),
                                  ("ternmq_bridge_connected", "good", "a", "1x8 0x11"),
                                  ("ternmq_bridge_connected", "good", "b", "0x9 1x10")], 10, ["bad"]),
    "TernmqBridgeQueueOld": ([("ternmq_bridge_queue_age_seconds", "bad", "a", "0+60x19 stale"),
                              ("ternmq_bridge_queue_age_seconds", "bad", "b", "_x20 1200+60x5"),
                              ("ternmq_bridge_queue_age_seconds", "good", "a", "800x25")], 20, ["bad"]),
    "TernmqBridgeQueueNearlyFull": ([(f"ternmq_bridge_queue_{metric}", bridge, "a", f"{value}x10")
                                     for bridge, messages, size in (("many", 81, 10), ("large", 10, 81), ("good", 79, 79))
                                     for metric, value in (("messages", messages), ("bytes", size),
                                                           ("max_messages", 100), ("max_bytes", 100))], 5, ["many", "large"]),
}

# alert: scenarios of [(node, metric, labels, samples)] and the labels of the alert after 10 minutes, or None if it must be quiet.
JOB = 'job="ternmq"'
VANISHED_CASES = {
    "TernmqNodeMissing": [
        ([("a", "up", JOB, "1x12"), ("b", "up", JOB, "1x3 stale"),
          ("a", "ternmq_peer_reachable", f'{JOB},peer="b"', "1x3 0x9")], f'{JOB},peer="b"'),
        # TernmqNodeDown covers a target that is still there.
        ([("a", "up", JOB, "1x12"), ("b", "up", JOB, "1x3 0x9"),
          ("a", "ternmq_peer_reachable", f'{JOB},peer="b"', "1x3 0x9")], None),
        # A restart, and a node that only one other cannot reach.
        ([("a", "ternmq_peer_reachable", f'{JOB},peer="b"', "1x8 0 0 1"),
          ("a", "ternmq_peer_reachable", f'{JOB},peer="c"', "0x12"),
          ("b", "ternmq_peer_reachable", f'{JOB},peer="c"', "1x12")], None),
    ],
    "TernmqNoTargets": [([("a", "up", JOB, "1x2 stale")], JOB),
                        ([("a", "up", JOB, "1x2 stale"), ("b", "up", JOB, "0x12")], None)],
    # Every client is disconnected, and is then refused once a minute.
    "TernmqReconnectStorm": [([("a", "ternmq_connects_total", "", "0+5000x12"), ("a", "ternmq_connections", "", "5000 0x11")],
                              'instance="a"')],
}


def make_gauge_cases(metric, label, bad, good, idle=0):
    """A partition moves from node a to node b, which must not delay the alert."""
    def move(value):
        return [("a", metric, f'{label},partition="0"', f"{value}x9 stale"),
                ("b", metric, f'{label},partition="0"', f"_x10 {value}"),
                ("b", metric, f'{label},partition="1"', f"{idle}x12")]
    return [(move(bad), label), (move(good), None)]


def make_expiry_cases(notice_s, fraction):
    """A long life, a life of one day, and a listener without a certificate."""
    def expire(left_s, lifetime_s):
        return [("a", "ternmq_tls_expiry_timestamp_seconds", 'name="*:8883"', f"{left_s}+60x12"),
                ("a", "ternmq_tls_lifetime_seconds", 'name="*:8883"', f"{lifetime_s}x12"),
                ("a", "ternmq_tls_certificate_not_after_seconds", 'listener="*:8883"', f"{left_s}+60x12")]
    labels, day = 'instance="a",name="*:8883",listener="*:8883"', 86400
    return [(expire(notice_s - 1, 365 * day), labels), (expire(notice_s + 1, 365 * day), None),
            (expire(day // fraction - 1, day), labels), (expire(day // fraction + 1, day), None),
            ([("a", "ternmq_tls_certificate_not_after_seconds", 'listener="psk"', "0x12")], None)]


def make_restart_case(*counts, fires):
    """Each node restarts so many times, or has these samples. Only the first may alert."""
    inputs = [(node, "process_start_time_seconds", 'job="ternmq"', f"0+1x{count} {count}x12" if isinstance(count, int) else count)
              for node, count in zip("abc", counts)]
    return inputs, 'instance="a",job="ternmq"' if fires else None


VANISHED_CASES |= {
    "TernmqRestarts": [make_restart_case(3, fires=True), make_restart_case(2, fires=False), make_restart_case(3, 2, 0, fires=True),
                       make_restart_case(3, 3, 2, fires=False), make_restart_case(6, 5, 5, fires=True),
                       make_restart_case(3, 3, "_x6 7x9", fires=False),
                       make_restart_case(3, 3, "7x1 stale", fires=False)],
    "TernmqCertificateExpires": make_expiry_cases(14 * 86400, 4),
    "TernmqCertificateExpiresNow": make_expiry_cases(2 * 86400, 28),
    "TernmqStreamFull": make_gauge_cases("ternmq_stream_full", 'stream="s"', 1, 0),
    "TernmqConsumerLagging": make_gauge_cases("ternmq_consumer_lag_seconds", 'consumer="q"', 901, 899),
    "TernmqConsumerBlocked": make_gauge_cases("ternmq_consumer_blocked", 'consumer="q"', 1, 0),
    "TernmqSinkDown": make_gauge_cases("ternmq_sink_up", 'sink="s"', 0, 1, idle=1),
}


def make_loss_cases(metric, labels, alert_labels):
    """What every counter of losses must alert on, and what not."""
    firing = ["0x25 1x4", "7x25 8x4",
              "_x25 1x5",  # before the first scrape
              "7x5 stale _x20 8x3",  # while scrapes failed
              "7x5 stale _x20 1x3", "1x22 0 1x6"]  # after a reset
    quiet = ["0x30", "_x25 0x5", "0x9 1x20", "7x25 0x4", "7x5 stale _x20 7x3", "7x14 stale 7x14"]
    return [([("a", metric, labels, values)], alert_labels if values in firing else None) for values in firing + quiet]


def make_node_loss_cases(metric, labels, alert_labels):
    """Between two scrapes, a node restarts and drops as many messages as before, or none."""
    def restart(values):
        return [("a", metric, labels, values), ("a", "process_start_time_seconds", "", "0x24 1490x5")]
    return make_loss_cases(metric, labels, alert_labels) + [
        (restart("1x30"), alert_labels), (restart("1x24 0x5"), None)]


def make_consumer_loss_cases(metric):
    """A replicated total that moves, or starts again in a recreated queue, has not grown."""
    def move(on_b):
        return [("a", metric, 'consumer="q",partition="0"', "7x24 stale"),
                ("b", metric, 'consumer="q",partition="0"', f"_x25 {on_b}x5"),
                ("b", metric, 'consumer="q",partition="1"', "3x30")]
    return make_loss_cases(metric, 'consumer="q"', 'consumer="q"') + [
        (move(8), 'consumer="q"'), (move(7), None), (move(0), None)]


DROPPED = "ternmq_messages_dropped_total"
BRIDGE_DROP = 'bridge="b",direction="out",reason="refused"'
# Like VANISHED_CASES, but after 30 minutes.
LOSS_CASES = {
    "TernmqShardsUnderReplicated": [([("a", "ternmq_snapshots_discarded_total", "", "0+5x30")], 'instance="a"'),
                                    ([("a", "ternmq_snapshots_discarded_total", "", "0x8 5x21")], None)],
    "TernmqMessagesDropped": make_node_loss_cases(DROPPED, 'reason="queue_full"', 'instance="a",reason="queue_full"')
    + [([("a", DROPPED, 'reason="expired"', "0+900x30")], None)],
    "TernmqMessagesDiscarded": [([("a", DROPPED, 'reason="expired"', "_x25 1x5")], 'instance="a",reason="expired"'),
                                ([("a", DROPPED, 'reason="session_ended"', "0+900x30")], None),
                                ([("a", "ternmq_messages_discarded_total", 'reason="session_ended"', "0x24 1x5")],
                                 'instance="a",reason="session_ended"')],
    "TernmqBridgeDropping": make_node_loss_cases("ternmq_bridge_dropped_total", BRIDGE_DROP, BRIDGE_DROP)
    + [([("a", "ternmq_bridge_dropped_total", 'reason="loop"', "0+900x30")], None)],
    "TernmqConsumerLosing": make_consumer_loss_cases("ternmq_consumer_lost_total"),
    "TernmqDeadLetters": make_consumer_loss_cases("ternmq_dead_letters_total"),
}


def make_reasons_group(top):
    """Each of the manual's reasons to drop an acknowledged message raises one alert, if a delivery was promised."""
    table = (top / "deploy/docs/promises.md").read_text().split("## What can drop an acknowledged message")[1].split("\n## ")[0]
    reasons = set(re.findall(r"`(\w+)`(?=[^|\n]*\|\n)", table)) - {"reason"}
    assert "queue_full" in reasons, reasons
    expected = [{"labels": f'{{reason="{reason}"}}', "value": 1} for reason in reasons - {"no_subscriber", "offline_qos0"}]
    return {"name": "reasons", "interval": "1m",
            "input_series": [series("a", DROPPED, f'reason="{reason}"', "0 1x3") for reason in reasons]
            + [series("a", "ternmq_messages_discarded_total", f'reason="{reason}"', "0 1x3")
               for reason in ("session_ended", "not_authorized")],
            "promql_expr_test": [{"expr": 'count by (reason) (ALERTS{alertstate="firing"})',
                                  "eval_time": "3m", "exp_samples": expected}]}


def make_rollout_group(nodes, minutes_per_step):
    """A rolling restart and a rebalance do not even make TernmqReconnectStorm pending."""
    share = 100_000
    clients, connects, history = [share] * nodes, [0] * nodes, []

    def move(targets, is_random=False):
        changes = [(target - now) / minutes_per_step for target, now in zip(targets, clients)]
        for _ in range(minutes_per_step):
            for node, change in enumerate(changes):
                clients[node] += change
                connects[node] += share / minutes_per_step if is_random else max(change, 0)
            history.append({"ternmq_connections": clients[:], "ternmq_connects_total": connects[:]})

    move(clients)
    for stopping in range(nodes):
        move([0 if node == stopping else now + clients[stopping] / (nodes - 1) for node, now in enumerate(clients)])
        connects[stopping] = 0
    move([share] * nodes, is_random=True)  # with a random load balancer, every client may have to reconnect
    return {"name": f"rollout of {nodes} nodes, {minutes_per_step} minutes each", "interval": "1m",
            "input_series": [series(node, metric, "", " ".join(str(round(each[metric][node])) for each in history) + "x5")
                             for node in range(nodes) for metric in history[0]],
            "promql_expr_test": [{"expr": 'count_over_time(ALERTS{alertname="TernmqReconnectStorm"}[2h])',
                                  "eval_time": f"{len(history) + 4}m", "exp_samples": []}]}


def make_scenario_group(scenarios, alerts, minutes):
    """Runs each scenario as a cluster of its own in one Prometheus, so they also fail if a rule mixes clusters."""
    all_series, checks = [], []
    for name, cases in scenarios.items():
        for number, (inputs, labels) in enumerate(cases):
            cluster = f'namespace="{name}",service="{number}"'
            all_series += [series(node, metric, f"{cluster},{own}", values) for node, metric, own, values in inputs]
            firing = f'alertname="{name}",alertstate="firing",{cluster}'
            expected = [{"labels": f'ALERTS{{{firing},severity="{alerts[name]}",{labels}}}', "value": 1}] if labels else []
            checks.append({"expr": f"ALERTS{{{firing}}}", "eval_time": f"{minutes}m", "exp_samples": expected})
    return {"interval": "1m", "input_series": all_series, "promql_expr_test": checks}


def bridge_group(name, case, severity):
    inputs, minutes, bridges = case
    firing = f'alertname="{name}",alertstate="firing"'
    return {
        "name": name,
        "interval": "1m",
        "input_series": [series(node, metric, f'bridge="{bridge}"', values) for metric, bridge, node, values in inputs],
        "promql_expr_test": [{
            "expr": f"ALERTS{{{firing}}}",
            "eval_time": f"{minutes}m",
            "exp_samples": [{"labels": f'ALERTS{{{firing},severity="{severity}",bridge="{bridge}"}}', "value": 1}
                            for bridge in bridges],
        }],
    }


def series(node, metric, labels, values):
    return {"series": f'{metric}{{instance="{node}"{"," if labels else ""}{labels}}}', "values": values}


def group(name, case, severity):
    inputs, minutes, labels = case
    firing = {"alertname": name, "alertstate": "firing", "severity": severity, "instance": "bad", **labels}
    inside = ",".join(f'{key}="{value}"' for key, value in sorted(firing.items()))
    return {
        "name": name,
        "interval": "1m",
        "input_series": [series("bad", metric, label, bad) for metric, label, bad, _ in inputs]
                        + [series("good", metric, label, good) for metric, label, _, good in inputs],
        "promql_expr_test": [{
            "expr": f'ALERTS{{alertname="{name}",alertstate="firing"}}',
            "eval_time": f"{minutes}m",
            "exp_samples": [{"labels": f"ALERTS{{{inside}}}", "value": 1}],
        }],
    }


def severities(rules):
    """alert -> severity, read without a YAML library: the file is ours and regular."""
    return dict(re.findall(r"- alert: (\w+)\n(?:.*\n)*?\s+labels: \{severity: (\w+)[,}]", rules))


def main():
    top = pathlib.Path(sys.argv[1]).resolve()
    folder = top / "deploy/prometheus"
    alerts = severities((folder / "alerts.rules.yml").read_text())
    tested = CASES.keys() | BRIDGE_CASES.keys() | VANISHED_CASES.keys() | LOSS_CASES.keys()
    wrong = [f"{name} has no case in alerts_test.py" for name in sorted(alerts.keys() - tested)]
    wrong += [f"alerts_test.py has a case for {name}, which is no alert" for name in sorted(tested - alerts.keys())]
    pages = re.findall(r"^## (Ternmq\w+)$", (top / "deploy/docs/runbooks.md").read_text(), re.MULTILINE)
    wrong += [f"deploy/docs/runbooks.md has no page for {name}" for name in sorted(alerts.keys() - set(pages))]
    wrong += [f"deploy/docs/runbooks.md has a page for {name}, which is no alert" for name in sorted(set(pages) - alerts.keys())]
    if wrong:
        sys.exit("\n".join(wrong))
    if shutil.which("promtool") is None:
        print("[  SKIPPED ] promtool is not installed")
        return
    with tempfile.TemporaryDirectory() as temporary:
        test = pathlib.Path(temporary) / "alerts.test.yml"
        test.write_text(json.dumps({  # JSON is YAML
            "rule_files": [str(folder / "recording.rules.yml"), str(folder / "alerts.rules.yml")],
            "evaluation_interval": "1m",
            "group_eval_order": ["ternmq-recording", "ternmq"],
            "tests": [*(group(name, case, alerts[name]) for name, case in CASES.items()),
                      make_scenario_group(VANISHED_CASES, alerts, 10),
                      make_scenario_group(LOSS_CASES, alerts, 30),
                      make_reasons_group(top),
                      *(make_rollout_group(nodes, minutes) for nodes, minutes in ((3, 1), (3, 5), (9, 1))),
                      *(bridge_group(name, case, alerts[name]) for name, case in BRIDGE_CASES.items())],
        }))
        for command in (["promtool", "check", "rules", str(folder / "recording.rules.yml"), str(folder / "alerts.rules.yml")],
                        ["promtool", "test", "rules", str(test)]):
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            if done.returncode:
                sys.exit(f"{' '.join(command[:3])}:\n{done.stdout}{done.stderr}")
    print(f"{len(alerts)} alerts fire and keep quiet")


if __name__ == "__main__":
    main()
