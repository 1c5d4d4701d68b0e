"""The recipes of sinks.md store the documented traffic of their firmware, in real databases and without a dead letter."""

import json
import pathlib
import re

import yaml

from target_case import BrokerProcess, TargetCase, main, wait_for
from support.admin_port import ask
from support.influxdb import Influxdb
from support.postgresql import Postgresql

PAGE = pathlib.Path(__file__).resolve().parents[2] / "deploy/docs/sinks.md"
TRAFFIC = [
    ("zigbee2mqtt/bridge/state", '{"state":"online"}'),
    ("zigbee2mqtt/bridge/devices", json.dumps([{"ieee_address": "0x00158d0001", "endpoints": {"1": {}}}] * 300)),
    ("zigbee2mqtt/hall/availability", "online"),
    ("zigbee2mqtt/hall", '{"temperature":21,"humidity":48.5,"battery":100,"update":{"state":"idle"},"action":null}'),
    ("zigbee2mqtt/hall", '{"temperature":21.5,"humidity":null}'),
    ("zigbee2mqtt/door", '{"contact":true,"state":1,"linkquality":120}'),
    ("zigbee2mqtt/door", ""),
    ("zigbee2mqtt/up/lamp", '{"state":"ON","color":{"x":0.3,"y":0.4}}'),
    ("zigbee2mqtt/up/door", '{"state":true}'),
    ("zigbee2mqtt/up/lamp/set", '{"state":0}'),
    ("zigbee2mqtt/lamp/set", '{"state":"TOGGLE"}'),
    ("zigbee2mqtt/lamp/set/brightness", "100"),
    ("zigbee2mqtt/lamp/get", '{"state":""}'),
    ("zigbee2mqtt/up/bath/lamp/set", '{"state":0}'),
    ("tele/bridge/RESULT", '{"RfReceived":{"Sync":7590,"Data":"D3CA03","RfKey":"None"}}'),
    ("tele/bridge/RESULT", '{"RfReceived":{"Sync":7590,"Data":"D3CA0C","RfKey":1}}'),
    ("tele/plug/LWT", "Online"),
    ("tele/plug/STATE", '{"Time":"2027-01-01T12:00:00","Uptime":"0T01:00:00","POWER":"ON","Wifi":{"AP":1,"RSSI":78}}'),
    ("tele/plug/SENSOR", '{"Time":"2027-01-01T12:00:00","ENERGY":{"Total":1.5,"Power":[12,0]}}'),
    ("tele/cellar/SENSOR", '{"Time":"2027-01-01T12:00:00","AM2301":{"Temperature":nan,"Humidity":null},"TempUnit":"C"}'),
    ("tele/cellar/SENSOR", '{"Time":"2027-01-01T12:05:00","AM2301":{"Temperature":12.5,"Humidity":80},"TempUnit":"C"}'),
    ("stat/plug/POWER", "ON"),
    ("garden/status", "online"),
    ("garden/sensor/soil/state", "nan"),
    ("garden/sensor/version/state", "2026.12.0 Dec 17 2026"),
    ("garden/binary_sensor/rain/state", "ON"),
    ("garden/light/porch/state", '{"state":"OFF"}'),
    ("garden/sensor/soil/state", "41.5"),
    ("garden/climate/shed/current_temperature/state", "8.5"),
    ("garden/climate/shed/mode/state", "heat"),
    ("garden/climate/shed/mode/command", "off"),
    ("garden/climate/shed/preset/state", ""),
    ("garden/cover/gate/position/state", "100"),
    ("garden/fan/vent/oscillation/state", "oscillate_on"),
]


def list_blocks(language):
    section = PAGE.read_text().split("\n## Recipes\n")[1].split("\n## ")[0]
    return re.findall(rf"```{language}\n(.*?)```", section, re.DOTALL)


class Recipes(TargetCase):
    def test_each_firmware_is_stored_in_each_database(self):
        postgresql, influxdb = self.enterContext(Postgresql()), self.enterContext(Influxdb())
        postgresql.query("".join(list_blocks("sql")))
        sinks, streams = [], {}
        for block in list_blocks("yaml"):
            self.assertLessEqual(block.count("\n"), 15)
            block = block.replace("postgresql://ternmq@localhost/plant", postgresql.url)
            recipe = yaml.safe_load(block.replace("http://localhost:8086/write?db=plant", influxdb.url))
            sinks += recipe["sinks"]
            for stream in recipe.get("streams", []):
                self.assertEqual(streams.setdefault(stream["name"], stream), stream)
        self.assertEqual(len(sinks), 6)
        self.broker = self.enterContext(BrokerProcess({"sinks": sinks, "streams": list(streams.values())}))

        def list_sinks():
            return ask(self.broker, "GET", "/sinks")[1]["sinks"]

        wait_for(lambda: len(list_sinks()) == 6, "the sinks", 30, 0.05)
        self.publish(TRAFFIC)
        wait_for(lambda: not any(int(sink["lag_messages"]) for sink in list_sinks()), "the sinks to reach the end", 30, 0.05)
        self.assertEqual({sink["name"]: (sink["dead_letters"], sink["written"], sink["skipped"]) for sink in list_sinks()}, {
            "zigbee-db": ("0", "5", "9"), "zigbee-charts": ("0", "5", "9"), "tasmota-db": ("0", "7", "0"),
            "tasmota-charts": ("0", "6", "1"), "esphome-db": ("0", "10", "0"), "esphome-charts": ("0", "10", "0")})
        self.assertEqual(self.broker.metric("ternmq_consumer_skipped_total"), 19)

        def select_points(field, measurement):
            return [row[field] for row in influxdb.select(f'SELECT "{field}" FROM {measurement}')]

        self.assertEqual(postgresql.select("SELECT temperature FROM zigbee WHERE topic ~ 'hall' ORDER BY time"), [(21,), (21.5,)])
        self.assertEqual(postgresql.select("SELECT data FROM tasmota WHERE kind = 'LWT'"), [("Online",)])
        self.assertEqual(postgresql.select("SELECT data->>'TempUnit' FROM tasmota WHERE device = 'cellar'"), [("C",), ("C",)])
        self.assertEqual(postgresql.select("SELECT value, state FROM esphome WHERE entity = 'soil' ORDER BY time"),
                         [(None, "nan"), (41.5, "41.5")])
        self.assertEqual(select_points("temperature", '"zigbee2mqtt/hall"'), [21, 21.5])
        self.assertEqual(select_points("AM2301_Temperature", "SENSOR"), [12.5])
        self.assertEqual((select_points("value", "esphome"), select_points("on", "esphome")), ([41.5, 8.5, 100], [True]))
        self.assertEqual(select_points("state", "esphome WHERE attribute = 'mode'"), ["heat"])
        self.assertEqual(postgresql.select("SELECT entity, value FROM esphome WHERE attribute = 'position'"), [("gate", 100)])


if __name__ == "__main__":
    main()
