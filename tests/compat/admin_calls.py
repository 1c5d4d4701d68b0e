"""The calls that admin_answers.py makes, in order. `api` is its Comparison, which sends each call to both programs.

`api.ok` expects status 200 and `api.fails` any other. `api.settled` repeats a read whose figures follow a change with a delay.
"""

RULE = {"access": "read", "filter": "a/#"}
MESSAGE = {"topic": "imported", "payload": "eA==", "qos": 1}
SMALL = {"partitions": 2, "max_bytes": "16MiB"}


def has(**figures):
    return lambda answer: all(str(answer.get(name)) == str(value) for name, value in figures.items())


def change_accounts(api):
    api.ok("CreateTenant", name="acme", max_connections=50)
    api.ok("ImportTenants", tenants=[{"name": "late"}, {"name": "spare", "max_sessions": 3}])
    api.ok("UpdateTenant", name="spare", disabled=True)
    api.ok("CreateRole", name="reader", add_rules=[RULE])
    api.ok("UpdateRole", name="reader", add_rules=[{"access": "write", "filter": "b"}])
    api.ok("CreateUser", name="ann", password="secret", add_roles=["reader"])
    api.ok("CreateUser", name="eve", tenant="acme")
    api.ok("UpdateUser", name="ann", add_rules=[RULE])
    api.ok("CreateBan", kind="client", value="banned", reason="a test", duration_s=3600)
    api.ok("ImportAccounts", roles=[{"name": "spare"}], users=[{"name": "bob"}], bans=[{"kind": "user", "value": "cid"}])
    for name, fields in (("CreateTenant", {"name": "acme"}), ("CreateRole", {"name": "reader"}), ("CreateUser", {"name": "ann"}),
                         ("DeleteRole", {"name": "reader"}), ("UpdateUser", {"name": "ann", "add_roles": ["none"]}),
                         ("ImportTenants", {"tenants": [{"name": "a/b"}]}), ("CreateBan", {"kind": "network", "value": "x"}),
                         ("ImportAccounts", {"users": [{"name": "cid", "roles": ["none"]}]}),
                         ("DeleteBan", {"kind": "user", "value": "none"})):
        api.fails(name, **fields)
    api.ok("GetUser", name="ann")
    api.ok("GetRole", name="reader")
    api.ok("GetAccountStatus")
    for name in ("ListUsers", "ListRoles", "ListBans", "ExportUsers", "ListFileUsers", "ListFileRules", "ListFileBans"):
        api.pages(name)
    api.ok("ListFileRules", node=api.last_node)
    api.fails("ListFileRules", node="none")


def define_streams(api):
    for tenant in ("", "acme"):
        api.ok("CreateStream", tenant=tenant, name="log", filters=["data/#"], **SMALL)
        api.ok("CreateQueue", tenant=tenant, name="jobs", filter="job/#", retry={"attempts": 1}, **SMALL)
    api.ok("UpdateStream", name="log", max_age="2d")
    api.ok("UpdateQueue", name="jobs", ack_timeout="10m")
    api.fails("CreateStream", name="log", filters=["other"], **SMALL)
    api.fails("CreateQueue", name="other", stream="none")
    api.fails("UpdateStream", name="log", max_age="soon")


def publish_and_watch(api):
    api.each(lambda side: side.connect_clients())
    api.settled("ListClients", lambda answer: len(answer["clients"]) == 9)
    traces = api.ok("StartTrace", filter="traced", duration_s=3600)
    trace_id = api.each(lambda side: traces[side]["trace_id"])
    for name in ("ReadFeed", "ExportFeed"):
        api.ok(name, feed_id=name, filter="data/#")
        api.fails(name, feed_id="bad", filter="a#")
    api.each(lambda side: side.exchange_messages())
    api.ok("Publish", topic="data/3", text="value 3", qos=1, retain=True)
    api.ok("Publish", tenant="acme", topic="data/0", text="own", qos=1, retain=True)
    for name in ("ReadFeed", "ExportFeed"):
        api.ok(name, feed_id=name, filter="data/#")
    api.each(lambda side: side.publish_from_each_node("traced"))
    api.settled("ReadTrace", lambda answer: len({event["client_id"] for event in answer["events"]}) >= 3, trace_id=trace_id)
    api.ok("ReadTrace", trace_id=trace_id, limit=2)
    api.ok("StopTrace", trace_id=trace_id)
    api.fails("StartTrace")
    api.fails("Publish", topic="a/#")


def read_clients(api):
    api.settled("ListClients", lambda answer: not any(client.get("inflight") for client in answer["clients"]))
    api.settled("ListSessions")
    for name in ("ListClients", "ListSessions", "SearchClients", "ListSubscriptions", "ListRetained"):
        api.pages(name, limit=3)
        api.ok(name, tenant="acme")
    api.ok("ListClients", node=api.last_node, prefix="live")
    api.pages("SearchClients", sort="queued", state="offline", limit=2)
    api.ok("ListSubscriptions", topic="data/1", kind="durable")
    for client_id in ("live-0", "live-1", "held-2"):
        api.ok("GetClient", client_id=client_id)
    for client_id in ("away-0", "away-1", "held-2"):
        for name in ("GetSession", "ListQueuedMessages", "ExportSession", "ExplainClient"):
            api.ok(name, client_id=client_id)
    api.ok("GetRetained", topic="data/1")
    api.pages("ExportRetained")
    api.pages("ExportWills")
    api.ok("ExportShard", shard="0")
    api.ok("ExplainMessage", topic="data/1", **{"from": "live-0"})
    api.ok("ExplainMessage", topic="data/1", to="away-1")
    api.fails("ExplainMessage", topic="a/#")


def operate_streams(api):
    api.settled("GetStream", has(messages=4), name="log")
    api.pages("ReadStream", name="log", limit=3)
    for partition in (0, 1):
        api.ok("ExportPartition", stream="log", partition=partition)
        api.ok("ExportRecords", stream="log", partition=partition)
    api.ok("ImportRecords", stream="log", tenant="acme", partition=1,
           records=[{"offset": 10, "time_us": 4 * 10**15, "message": {**MESSAGE, "topic": "data/0"}}])
    api.fails("ImportRecords", stream="none")
    for number in range(2):
        api.ok("Publish", topic=f"job/{number}", text="work", qos=1)
    api.each(lambda side: side.reject_jobs(2))
    api.settled("GetQueue", has(dead_letters=2), name="jobs")
    api.ok("DiscardQueueDeadLetters", name="jobs", filter="job/0")
    api.ok("RetryQueue", name="jobs")
    api.settled("GetQueue", has(dead_letters=0), name="jobs")
    api.settled("ListQueues")
    api.settled("ListStreams")
    api.ok("PurgeQueue", name="jobs")
    api.ok("PurgeStream", name="log")


def operate_sink_and_bridges(api):
    for level in ("good", "bad", "bad/too"):
        api.ok("Publish", topic=f"sink/{level}", text="row", qos=1)
    api.settled("GetSink", has(written=1, dead_letters=2, lag_messages=0), name="web")
    api.ok("TestSink", name="web", topic="sink/test", payload="eA==")
    api.fails("SeekSink", name="web", start="latest")
    api.fails("DeleteSink", name="web")
    api.ok("Publish", topic="sink/stuck", text="row", qos=1)
    api.settled("GetSink", lambda answer: answer["partitions"][0]["stuck"], name="web")
    api.ok("SkipSink", name="web")
    api.settled("GetSink", has(dead_letters=3, lag_messages=0), name="web")
    api.ok("PauseSink", name="web")
    api.ok("DiscardSinkDeadLetters", name="web", filter="sink/bad")
    api.ok("RetrySink", name="web")
    api.ok("SeekSink", name="web", start="latest")
    api.ok("ResumeSink", name="web")
    api.settled("ListSinks")
    api.each(lambda side: side.reconfigure(bridges=side.bridges))
    api.ok("ReloadConfig")
    api.settled("ListBridges", lambda answer: [bridge["state"] for bridge in answer["bridges"]] == ["disconnected", "connected"])
    for topic in ("up/a", "down/a", "down/b"):
        api.ok("Publish", topic=topic, text="out", qos=1)
    api.settled("GetBridge", lambda answer: answer["bridge"]["outgoing"]["messages"] == "1", name="up")
    api.settled("GetBridge", lambda answer: "first_message" in answer["bridge"], name="down")
    api.ok("SkipBridgeMessage", name="down")
    api.fails("DeleteBridge", name="down")


def read_cluster(api):
    # The history is sampled at times that differ between runs, so only its sum of nine clients and two bridges is checked.
    api.settled("GetHistory", lambda answer: any(point.get("connections") == 11 for point in answer["points"]), duration_s=60)
    api.settled("ListProblems", lambda answer: any(problem["subject"] == "down" for problem in answer["problems"]))
    (api.settled if api.count > 1 else api.fails)("ListMembers")
    for name in ("ListShards", "GetClusterStatus", "GetOverview", "ListHooks", "ListTopicMetrics", "ListTenants",
                 "GetTenantMetrics", "GetConfig"):
        api.settled(name)
    api.settled("GetTenant", name="acme")
    api.fails("GetHistory", duration_s=-1)
    api.fails("SplitShards")
    api.ok("GetRebalance")
    api.fails("StartRebalance", rate=10_001)
    api.ok("StartRebalance")
    api.settled("GetRebalance", lambda answer: answer["state"] != "running")
    api.ok("StopRebalance")


def import_and_delete(api):
    session = {"client_id": "moved", "session_expiry_s": 10_000, "subscriptions": [{"filter": "imported", "qos": 1}]}
    api.ok("ImportSessions", sessions=[{"session": session, "queued": [MESSAGE]}])
    api.ok("ImportRetained", messages=[MESSAGE])
    api.ok("ImportWills", wills=[{"client_id": "moved", "delay_s": 5000, "message": MESSAGE}])
    api.fails("ImportSessions", sessions=[{"session": {**session, "subscriptions": [{"filter": "a#"}]}}])
    api.fails("ImportRetained", messages=[{"topic": "#"}])
    api.fails("ImportWills", wills=[{"client_id": "moved", "message": {"topic": "#"}}])
    api.fails("SkipSessionMessage", client_id="away-0")
    api.ok("SkipSessionMessage", client_id="away-0", force=True)
    api.ok("KickClient", client_id="live-0")
    for client_id in ("away-1", "held-1"):
        api.ok("DeleteSession", client_id=client_id)
    api.ok("DeleteRetained", topic="data/0")
    api.ok("PurgeRetained", filter="data/+")
    api.fails("PurgeRetained")
    for name, value in (("DeleteUser", "ann"), ("DeleteRole", "reader"), ("DeleteQueue", "jobs"), ("DeleteStream", "log"),
                        ("DeleteTenant", "spare")):
        api.ok(name, name=value)
    api.ok("DeleteBan", kind="client", value="banned")
    api.each(lambda side: side.reconfigure(bridges=[], sinks=[]))
    api.ok("ReloadConfig")
    api.settled("ListBridges", lambda answer: not any(bridge["configured_on"] or bridge["node"] for bridge in answer["bridges"]))
    api.settled("GetSink", name="web")
    for name in ("down", "up"):
        api.ok("DeleteBridge", name=name)
    api.ok("DeleteSink", name="web")
    for name in ("SearchClients", "ListRetained", "ListUsers", "ListRoles", "ListBans", "ListStreams", "ListSinks"):
        api.settled(name)
    api.settled("ListTenants", lambda answer: len(answer["tenants"]) == 2)


def change_members(api):
    if api.count == 1:
        for name in ("DrainMember", "ResumeMember", "RemoveMember"):
            api.fails(name, name="tern-0")
        return
    api.ok("DrainMember", name="tern-1")
    api.settled("ListClients", lambda answer: all(client["node"] != "tern-1" for client in answer["clients"]))
    api.ok("ResumeMember", name="tern-1")
    api.each(lambda side: side.await_leaders())
    api.each(lambda side: side.nodes[1].kill())
    api.settled("ListMembers", lambda answer: answer["members"][1]["state"] == "down")
    for name in ("ListClients", "SearchClients", "ListHooks", "ListTopicMetrics", "ListBridges"):
        api.settled(name)
    api.fails("ListFileRules", node="tern-1")
    api.ok("RemoveMember", name="tern-1")


STEPS = (change_accounts, define_streams, publish_and_watch, read_clients, operate_streams, operate_sink_and_bridges,
         read_cluster, import_and_delete, change_members)
