// Reading mosquitto.conf. Every file that loads is also converted to YAML, loaded again and
// compared.
#include <gmock/gmock.h>

#include <set>

#include "broker/config/apply.h"
#include "broker/config/convert.h"
#include "broker/config/field.h"
#include "broker/config/mosquitto_file.h"
#include "broker/config/mosquitto_source.h"
#include "tests/config/config_files.h"

namespace tern::config {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr const char* kBridgeLines = "listener 1883\nconnection c\naddress remote\ntopic a/#\n";

class MosquittoConf : public ConfigFiles {
 protected:
  Loaded LoadConf(const std::string& text, std::vector<std::string> sets = {}) {
    return Load({.file = Write("mosquitto.conf", text), .sets = std::move(sets)});
  }

  Settings LoadValid(const std::string& text) {
    Loaded loaded = LoadConf(text);
    EXPECT_THAT(loaded.problems, IsEmpty());
    const Converted converted = ConvertMosquittoFile(folder() / "mosquitto.conf");
    const Loaded again = LoadText(converted.yaml);
    EXPECT_THAT(again.problems, IsEmpty()) << converted.yaml;
    for (const Change& change : Changes(loaded.settings, again.settings)) {
      ADD_FAILURE() << change.key << ": " << change.before << " became " << change.after;
    }
    warnings = loaded.warnings;
    return loaded.settings;
  }

  std::string Touch(const std::string& name) { return Write(name, "").string(); }

  static std::vector<std::string> ListBinds(const Settings& settings) {
    std::vector<std::string> binds;
    binds.reserve(settings.listeners.size());
    for (const Listener& listener : settings.listeners) {
      binds.push_back(FormatHostPort(listener.bind));
    }
    return binds;
  }

  std::vector<std::string> warnings;
};

TEST_F(MosquittoConf, ContentDecidesTheFormatBeforeTheName) {
  for (const char* yaml : {"node: {}\n", "# c\n---\nnode: {}", "{node: {}}", "node :\n",
                           "%YAML 1.2", "log.level: warn", "\"user\": x", "user : x"}) {
    EXPECT_FALSE(IsMosquittoConfiguration("mosquitto.conf", yaml)) << yaml;
  }
  EXPECT_TRUE(IsMosquittoConfiguration("ternmq.yaml", "# a: b\n\nlistener 1883 ::1\n"));
  EXPECT_TRUE(IsMosquittoConfiguration("x.conf", "lisener 1883\n"));
  EXPECT_FALSE(IsMosquittoConfiguration("x.yaml", "lisener 1883\n"));
  EXPECT_TRUE(IsMosquittoConfiguration("mosquitto.conf", "#listener\n"));
  // An empty file has always meant no anonymous access.
  EXPECT_FALSE(Load({.file = Write("ternmq.conf", "# empty\n")}).settings.auth.allow_anonymous);
  EXPECT_EQ(LoadConf("mqtt: {max_qos: 1}\n").settings.mqtt.max_qos, 1);
}

TEST_F(MosquittoConf, DefaultsAreMosquittos) {
  const Settings settings = LoadValid("listener 1883\n");
  EXPECT_THAT(ListBinds(settings), ElementsAre("*:1883"));
  EXPECT_FALSE(settings.auth.allow_anonymous);
  EXPECT_EQ(settings.mqtt.max_packet_size, 268'435'460U);
  EXPECT_EQ(settings.mqtt.max_session_expiry.count(), 4'294'967'295);
  EXPECT_EQ(settings.mqtt.max_inflight, 20);
  EXPECT_EQ(settings.mqtt.max_grown_inflight, 0);
  EXPECT_EQ(settings.mqtt.max_queued_messages, 1000U);
  EXPECT_EQ(settings.mqtt.durable_queue_messages, 1020U);
  EXPECT_EQ(settings.mqtt.topic_alias_maximum, 10);
  EXPECT_EQ(settings.storage.segment_bytes, Storage().segment_bytes);
  EXPECT_TRUE(settings.admin.http.empty());
}

TEST_F(MosquittoConf, WithoutAListenerOnlyThisMachineConnects) {
  for (const char* text : {"", "max_connections 5\n"}) {
    const Settings settings = LoadValid(text);
    EXPECT_THAT(ListBinds(settings), testing::IsSubsetOf({"127.0.0.1:1883", "[::1]:1883"}));
    EXPECT_TRUE(settings.auth.allow_anonymous);
    EXPECT_THAT(warnings, ElementsAre(HasSubstr("only this machine")));
  }
  EXPECT_FALSE(LoadValid("allow_anonymous false\n").auth.allow_anonymous);
  EXPECT_FALSE(LoadValid("port 1883\n").auth.allow_anonymous);
}

TEST_F(MosquittoConf, TranslatesAddresses) {
  EXPECT_THAT(ListBinds(LoadValid("listener 1 127.0.0.2 # c\nlistener 2 ::1\nlistener 3 #c\n"
                                  "socket_domain ipv4\nlistener 4\nsocket_domain ipv6\n"
                                  "listener 0 /run/m.sock\nlistener 5\nprotocol http_api\n"
                                  "port 6\nbind_address 127.0.0.3\n")),
              ElementsAre("127.0.0.2:1", "[::1]:2", "0.0.0.0:3", "[::]:4", "unix:/run/m.sock",
                          "127.0.0.3:6"));
}

TEST_F(MosquittoConf, ResolvesNamesAndInterfaces) {
  MosquittoHost host;
  host.resolve_name = [](const std::string& name) {
    return name == "box" ? std::vector<std::string>{"::1", "192.0.2.1", "2001:db8::1"}
                         : std::vector<std::string>{};
  };
  host.resolve_interface = host.resolve_name;
  Loaded loaded;
  const char* text = "listener 1 box\nlistener 2\nbind_interface box\nsocket_domain ipv4\n";
  Apply(ReadMosquittoSource("m", text, host, loaded).assignments, loaded);
  EXPECT_THAT(ListBinds(loaded.settings),
              ElementsAre("192.0.2.1:1", "[2001:db8::1]:1", "192.0.2.1:2"));
  (void)ReadMosquittoSource("m", "listener 1 x\nlistener 2\nbind_interface y\n", host, loaded);
  EXPECT_THAT(loaded.problems, ElementsAre(HasSubstr("m:1: listener: x is neither"),
                                           HasSubstr("m:3: bind_interface: found no address")));
}

TEST_F(MosquittoConf, AWebSocketListenerMayNameAnInterface) {
  MosquittoHost host;
  host.resolve_name = [](const std::string&) { return std::vector<std::string>{"192.0.2.1"}; };
  host.resolve_interface = [](const std::string& name) {
    return name == "eth0" ? std::vector<std::string>{"192.0.2.2"} : std::vector<std::string>{};
  };
  Loaded loaded;
  const char* text =
      "listener 1 eth0\nprotocol websockets\nlistener 2 box\nprotocol websockets\n"
      "listener 3 eth0\n";
  Apply(ReadMosquittoSource("m", text, host, loaded).assignments, loaded);
  EXPECT_THAT(ListBinds(loaded.settings), ElementsAre("192.0.2.2:1", "192.0.2.1:2", "192.0.2.1:3"));
}

TEST_F(MosquittoConf, ThePortOptionAppliesToAFileWithoutListeners) {
  const auto load = [&](const std::string& name, const std::string& text) {
    return Load({.file = Write(name, text), .ports = {7, 8}});
  };
  EXPECT_THAT(ListBinds(load("mosquitto.conf", "").settings),
              AllOf(testing::IsSupersetOf({"127.0.0.1:7", "127.0.0.1:8"}),
                    testing::IsSubsetOf({"127.0.0.1:7", "127.0.0.1:8", "[::1]:7", "[::1]:8"})));
  for (const Loaded& loaded : {load("a.yaml", kAnonymous), Load({.ports = {7, 8}})}) {
    EXPECT_THAT(loaded.problems, IsEmpty());
    EXPECT_THAT(ListBinds(loaded.settings), ElementsAre("127.0.0.1:7", "127.0.0.1:8"));
  }
  for (const Loaded& loaded : {load("mosquitto.conf", "listener 9 127.0.0.1\n"),
                               load("a.yaml", "listeners: [{bind: \"127.0.0.1:9\"}]\n")}) {
    EXPECT_THAT(ListBinds(loaded.settings), ElementsAre("127.0.0.1:9"));
    EXPECT_THAT(loaded.warnings, Contains(HasSubstr("--port has no effect")));
  }
}

TEST_F(MosquittoConf, ASecondAccessFileIsRefused) {
  const auto twice = [&](const std::string& key, const std::string& between) {
    return "listener 1\n" + key + ' ' + Touch("a") + '\n' + between + key + ' ' + Touch("b") + '\n';
  };
  for (const std::string key : {"acl_file", "password_file", "psk_file"}) {
    const std::string text = twice(key, "listener 2\n");
    EXPECT_THAT(OnlyProblem(LoadConf(text)), AllOf(HasSubstr(":4: " + key + ": is already set in "),
                                                   HasSubstr("mosquitto.conf:2 for all listeners"),
                                                   HasSubstr("per_listener_settings true")));
    LoadValid("per_listener_settings true\n" + text);
  }
  for (const std::string key : {"cafile", "capath", "crlfile"}) {
    EXPECT_THAT(OnlyProblem(LoadConf(twice(key, ""))), HasSubstr(":3: " + key + ": is already"));
  }
  const std::string line = "acl_file " + Touch("a") + '\n';
  LoadValid(line + line);
}

TEST_F(MosquittoConf, AReplacedValueIsAWarning) {
  EXPECT_TRUE(LoadValid("listener 1\nallow_anonymous false\nlistener 2\nallow_anonymous true\n")
                  .auth.allow_anonymous);
  EXPECT_THAT(warnings, Contains(AllOf(HasSubstr(":4: allow_anonymous: replaces the value of "),
                                       HasSubstr("mosquitto.conf:2 for all listeners"))));
  LoadValid(std::string(kBridgeLines) + "topic b\nlog_type error\nlog_type notice\n");
  EXPECT_THAT(warnings, Not(Contains(HasSubstr("replaces"))));
}

TEST_F(MosquittoConf, ATypicalFileGivesNotesButNoWarning) {
  const Loaded loaded = LoadConf(
      "listener 1883 127.0.0.1\nallow_anonymous true\npersistence true\nautosave_interval 60\n"
      "log_dest stdout\nlog_dest file /var/log/m.log\nlog_timestamp true\n");
  EXPECT_THAT(loaded.warnings, IsEmpty());
  EXPECT_THAT(loaded.notes, Contains(HasSubstr(":5: log_dest: has no effect")));
  EXPECT_THAT(loaded.notes, Contains(HasSubstr((std::filesystem::current_path() / "data").string() +
                                               ", below the working directory")));
  EXPECT_THAT(LoadConf("log_dest stderr\n", {"node.data_dir=/d"}).notes, IsEmpty());
}

TEST_F(MosquittoConf, TranslatesLogDestinations) {
  EXPECT_EQ(LoadValid("log_dest stdout\nlog_dest none\nlog_type all\n").log.level,
            log::Level::kOff);
  EXPECT_EQ(LoadValid("log_dest none\nlog_dest topic\n").log.level, log::Level::kInfo);
  EXPECT_THAT(warnings, Contains(HasSubstr(":2: log_dest: has no effect")));
}

TEST_F(MosquittoConf, ADurableQueueAlsoHoldsTheMessagesInFlight) {
  const std::string text = "max_queued_messages 5\nmax_inflight_messages ";
  EXPECT_EQ(LoadValid(text + "3\n").mqtt.durable_queue_messages, 8U);
  EXPECT_EQ(LoadValid(text + "0\n").mqtt.durable_queue_messages, 5U);
  EXPECT_EQ(LoadValid("max_queued_messages 0\n").mqtt.durable_queue_messages, 100'000'000U);
  for (const char* set : {"mqtt.max_queued_messages=70", "mqtt.durable_queue_messages=70"}) {
    EXPECT_EQ(LoadConf(text + "3\n", {set}).settings.mqtt.durable_queue_messages, 70U) << set;
  }
}

TEST_F(MosquittoConf, TheDefaultListenerOpensAsInMosquitto) {
  EXPECT_THAT(ListBinds(LoadValid("protocol mqtt\nmax_connections -1\nlistener 1884\n")),
              ElementsAre("*:1884"));
  EXPECT_THAT(ListBinds(LoadValid("max_connections 9\nlistener 1884\n")),
              ElementsAre("*:1884", "*:1883"));
  EXPECT_THAT(warnings, Contains(HasSubstr(":1: max_connections: opens a further listener")));
  const Settings settings =
      LoadValid("per_listener_settings true\nallow_anonymous true\nlistener 1884\n");
  ASSERT_EQ(settings.listeners.size(), 1U);
  EXPECT_EQ(settings.listeners[0].allow_anonymous, AllowAnonymous::kInherit);
  EXPECT_FALSE(settings.auth.allow_anonymous);
  EXPECT_THAT(warnings, Contains(HasSubstr(":2: allow_anonymous: has no effect")));
}

TEST_F(MosquittoConf, KeysOfLaterVersionsOpenNoDefaultListener) {
  for (const char* line : {"listener_allow_anonymous true", "listener_allow_anonymous false",
                           "listener_auto_id_prefix p-", "websockets_origin http://a",
                           "enable_proxy_protocol 2", "accept_protocol_versions 3,4,5"}) {
    EXPECT_THAT(LoadConf(std::string(line) + "\nlistener 1884 127.0.0.1\n").problems,
                ElementsAre(AllOf(HasSubstr(":1: "), HasSubstr("belongs to a listener"))))
        << line;
  }
  const Settings settings = LoadValid("port 1884\nlistener_allow_anonymous true\n");
  EXPECT_THAT(ListBinds(settings), ElementsAre("*:1884"));
  EXPECT_NE(settings.listeners.at(0).allow_anonymous, AllowAnonymous::kInherit);
}

TEST_F(MosquittoConf, SecuritySettingsAreGlobalOrPerListener) {
  const std::string file = Touch("pass word #1");
  const std::string text = "listener 1\npassword_file " + file + "\nacl_file  " + file +
                           " \nallow_zero_length_clientid false\nauto_id_prefix p-\n"
                           "listener 2\nallow_anonymous true\nclientid_prefixes s-\n";
  const Settings global = LoadValid(text);
  EXPECT_EQ(global.auth.password_file, file);
  EXPECT_EQ(global.auth.acl_file, file);
  EXPECT_TRUE(global.auth.allow_anonymous);
  EXPECT_FALSE(global.listeners.at(1).allow_empty_client_id);

  const Settings each = LoadValid("per_listener_settings true\n" + text);
  EXPECT_EQ(each.auth.password_file + each.auth.acl_file, "");
  EXPECT_FALSE(each.auth.allow_anonymous);
  EXPECT_EQ(each.listeners.at(0).password_file, file);
  EXPECT_EQ(each.listeners.at(0).acl_file, file);
  EXPECT_EQ(each.listeners.at(0).assigned_id_prefix, "p-");
  EXPECT_EQ(each.listeners.at(0).client_id_prefix, "s-");
  EXPECT_EQ(each.listeners.at(1).password_file, "");
  EXPECT_EQ(each.listeners.at(1).allow_anonymous, AllowAnonymous::kTrue);
  EXPECT_TRUE(each.listeners.at(1).allow_empty_client_id);
}

TEST_F(MosquittoConf, TranslatesTheSparkplugPlugin) {
  const std::string path = " /usr/lib/mosquitto_sparkplug_aware.so\nlistener 1\n";
  EXPECT_TRUE(LoadValid("plugin" + path).mqtt.sparkplug_aware);
  EXPECT_TRUE(LoadValid("global_plugin" + path).mqtt.sparkplug_aware);
  EXPECT_TRUE(LoadValid("plugin_load sp" + path + "plugin_use sp\n").mqtt.sparkplug_aware);
  EXPECT_FALSE(LoadValid("plugin_load sp" + path).mqtt.sparkplug_aware);
}

TEST_F(MosquittoConf, TranslatesTls) {
  const std::string pair = "certfile /c\nkeyfile k\n";
  const Settings settings = LoadValid(
      "psk_file /psk\nlistener 1\nprotocol websockets\ncafile /ca\ntls_version tlsv1.3\n" + pair +
      "listener 2\ncapath /cas\nrequire_certificate true\nuse_subject_as_username true\n"
      "crlfile /crl\nciphers A:B\n" +
      pair + "listener 3\npsk_hint a hint\nlistener 4\npsk_hint h\nuse_identity_as_username 1\n");
  ASSERT_EQ(settings.listeners.size(), 4U);
  EXPECT_EQ(settings.listeners[0].type, ListenerType::kWss);
  const ListenerTls& first = settings.listeners[0].tls;
  EXPECT_THAT(first.key, ElementsAre((std::filesystem::current_path() / "k").string()));
  EXPECT_EQ(first.chain_ca, "/ca");
  EXPECT_EQ(first.client_ca + first.psk_file, "");
  EXPECT_EQ(first.min_version, TlsVersion::k13);
  const ListenerTls& second = settings.listeners[1].tls;
  EXPECT_EQ(second.client_ca + second.crl + second.ciphers, "/cas/crlA:B");
  EXPECT_TRUE(second.require_client_cert);
  EXPECT_EQ(second.user_name, TlsUserName::kSubject);
  EXPECT_EQ(settings.listeners[2].tls.psk_file + settings.listeners[2].tls.psk_hint, "/pska hint");
  EXPECT_FALSE(settings.listeners[2].tls.psk_user_name);
  EXPECT_TRUE(settings.listeners[3].tls.psk_user_name);
}

TEST_F(MosquittoConf, TranslatesLimits) {
  const Mqtt unlimited = LoadValid(
                             "max_inflight_messages 0\nmax_queued_messages 0\n"
                             "max_queued_bytes -1\nmessage_size_limit 0\n")
                             .mqtt;
  EXPECT_EQ(unlimited.max_inflight, 65'535);
  EXPECT_EQ(unlimited.max_queued_messages, 100'000'000U);
  EXPECT_EQ(unlimited.max_queued_bytes, std::uint64_t{1} << 40U);
  EXPECT_EQ(unlimited.max_payload_size, 0U);
  const Settings settings = LoadValid(
      "max_packet_size 20\nmessage_size_limit 9\npersistent_client_expiration 2m\n"
      "queue_qos0_messages true\nmemory_limit 1000\nlog_type warning\nlog_type error\n"
      "listener 1\nmax_topic_alias 0\nmax_qos 1\nlistener 2\nmax_topic_alias 3\n");
  EXPECT_EQ(settings.mqtt.max_packet_size, 128U);
  EXPECT_EQ(settings.mqtt.max_payload_size, 9U);
  EXPECT_EQ(settings.mqtt.max_session_expiry, std::chrono::hours(60 * 24));
  EXPECT_TRUE(settings.mqtt.queue_qos0);
  EXPECT_EQ(settings.node.memory, 0U);
  EXPECT_EQ(settings.log.level, log::Level::kWarn);
  EXPECT_EQ(settings.mqtt.topic_alias_maximum, 3);
  EXPECT_EQ(settings.listeners.at(0).max_qos, 1);
}

TEST_F(MosquittoConf, TranslatesBridges) {
  const Settings settings = LoadValid(
      "max_queued_messages 7\nconnection to:cloud\naddresses a 2001:db8::1:8883 [::2]:9 # spare\n"
      "bridge_capath " +
      folder().string() +
      "\nusername u\npassword  a://b@c #\"d\ncleansession true\nrestart_timeout 20\n"
      "notifications false\nkeepalive_interval 1\ntopic #\ntopic # BOTH 2 \"\" r/ # c\n"
      "topic \"\" in 1 l r\ntopic \"a b/#\" out # c\n"
      "connection psk\naddress b:1\nclientid id\nbridge_identity me\nbridge_psk 0a1b\n"
      "bridge_protocol_version mqttv50\nrestart_timeout 2 9\ntopic x\n"
      "connection echo\naddress c\ntry_private false\ntopic # both\n");
  ASSERT_EQ(settings.bridges.size(), 3U);
  const Bridge& first = settings.bridges[0];
  EXPECT_EQ(first.name, "to_cloud");
  EXPECT_EQ(first.client_id, InspectMosquittoHost().name + ".to:cloud");
  ASSERT_EQ(first.addresses.size(), 3U);
  EXPECT_EQ(first.addresses[0].url, "mqtts://a:1883");
  EXPECT_EQ(first.addresses[1].url, "mqtts://[2001:db8::1]:8883");
  EXPECT_EQ(first.addresses[2].url, "mqtts://[::2]:9");
  EXPECT_EQ(first.password, "a://b@c #\"d");
  EXPECT_EQ(first.version, BridgeVersion::k311);
  EXPECT_EQ(first.session_expiry.count(), 0);
  EXPECT_EQ(first.keepalive.count(), 5);
  EXPECT_EQ(first.reconnect, (BridgeReconnect{std::chrono::seconds(20), std::chrono::seconds(20)}));
  EXPECT_EQ(first.queue.messages, 7U);
  EXPECT_FALSE(first.state.remote);
  EXPECT_THAT(
      first.topics,
      ElementsAre(BridgeTopic{"#"}, BridgeTopic{"#", BridgeDirection::kBoth, 2, "", "r/"},
                  BridgeTopic{"", BridgeDirection::kIn, 1, "l", "r"}, BridgeTopic{"a b/#"}));
  const Bridge& second = settings.bridges[1];
  EXPECT_EQ(second.client_id + second.tls.psk_identity + second.tls.psk, "idme0a1b");
  EXPECT_EQ(second.version, BridgeVersion::k5);
  EXPECT_EQ(second.reconnect.max, std::chrono::seconds(9));
  EXPECT_EQ(settings.bridges[2].version, BridgeVersion::kAuto);
}

TEST_F(MosquittoConf, LocalCleansessionDefaultsToCleansession) {
  const auto keeps = [&](const char* lines) {
    return LoadValid(std::string(kBridgeLines) + lines).bridges.at(0).queue.keep_offline;
  };
  EXPECT_TRUE(keeps(""));
  EXPECT_FALSE(keeps("cleansession true\n"));
  EXPECT_FALSE(keeps("local_cleansession true\n"));
  EXPECT_TRUE(keeps("local_cleansession false\ncleansession true\n"));
}

TEST_F(MosquittoConf, BridgeInsecureConcernsOnlyBridgesWithTls) {
  const std::string lines = std::string(kBridgeLines) + "bridge_insecure true\n";
  EXPECT_TRUE(LoadValid(lines).bridges.at(0).tls.verify_name);
  EXPECT_FALSE(LoadValid(lines + "bridge_tls_use_os_certs true\n").bridges.at(0).tls.verify_name);
}

TEST_F(MosquittoConf, BridgeNamesStayDistinctWhateverTheirOrder) {
  const auto load_names = [&](std::initializer_list<const char*> connections) {
    std::string text;
    for (const char* connection : connections) {
      text.append("connection ").append(connection).append("\naddress r\ntopic a\n");
    }
    std::vector<std::string> names;
    for (const Bridge& bridge : LoadValid(text).bridges) names.push_back(bridge.name);
    return names;
  };
  EXPECT_THAT(load_names({"工", "x"}), ElementsAre("___", "x"));
  const std::vector<std::string> names = load_names({"工", "仓", "___"});
  ASSERT_THAT(names, ElementsAre(HasSubstr("___-"), HasSubstr("___-"), "___"));
  EXPECT_THAT(load_names({"仓", "工"}), ElementsAre(names[1], names[0]));
}

TEST_F(MosquittoConf, AClientIdWithAWildcardStaysOutOfTheStateTopic) {
  const Settings settings = LoadValid(std::string(kBridgeLines) + "remote_clientid site+1\n");
  EXPECT_EQ(settings.bridges.at(0).client_id, "site+1");
  EXPECT_EQ(settings.bridges.at(0).state.topic, "$SYS/broker/connection/c/state");
}

TEST_F(MosquittoConf, PrefixesDoNotMapTheTopicsOfSharedSubscriptions) {
  const Settings settings =
      LoadValid(std::string(kBridgeLines) + "topic jobs/# in 1 l/ $share/g/\n");
  EXPECT_EQ(settings.bridges.at(0).topics.at(1),
            (BridgeTopic{"$share/g/jobs/#", BridgeDirection::kIn, 1}));
  EXPECT_THAT(warnings, Contains(HasSubstr(":5: topic: as in Mosquitto")));
}

TEST_F(MosquittoConf, SecretsAreNeverShown) {
  const auto load = [&](const std::string& secret) {
    return LoadConf(std::string(kBridgeLines) + "remote_username u\nremote_password " + secret +
                    "\nbridge_identity i\nbridge_psk " + secret + '\n');
  };
  const Loaded before = load("c0ffee01");
  std::string shown = EffectiveYaml(before);
  for (const Effective& setting : EffectiveSettings(before)) shown += setting.value;
  const std::vector<Change> changes = Changes(before.settings, load("c0ffee02").settings);
  EXPECT_EQ(changes.size(), 2U);
  for (const Change& change : changes) shown += change.before + change.after;
  shown += OnlyProblem(LoadConf(std::string(kBridgeLines) + "remote_password=c0ffee01\n"));
  EXPECT_THAT(shown, AllOf(HasSubstr("password: \"***\""), Not(HasSubstr("c0ffee"))));
}

TEST_F(MosquittoConf, IncludesFilesInMosquittosOrder) {
  std::filesystem::create_directory(folder() / "conf d");
  int port = 0;
  for (const std::string name : {"01.conf", "A.conf", "a.conf", "B.conf", "x.conf.bak"}) {
    Write("conf d/" + name, "listener " + std::to_string(++port) + "\ninclude_dir /nowhere\n");
  }
  const std::string text = "listener 9\ninclude_dir " + (folder() / "conf d").string() + '\n';
  const Settings settings = LoadValid(text + "max_qos 0\n");
  EXPECT_THAT(ListBinds(settings), ElementsAre("*:9", "*:1", "*:2", "*:3", "*:4"));
  EXPECT_EQ(settings.listeners[0].max_qos, 0);
  Write("conf d/z.conf", "\ntls_engine x\n");
  EXPECT_THAT(OnlyProblem(LoadConf(text)), HasSubstr("conf d/z.conf:2: tls_engine: "));
}

TEST_F(MosquittoConf, AMountPointBelongsToItsListener) {
  const Settings settings = LoadValid("listener 1\nmount_point site 1/\nlistener 2\n");
  EXPECT_EQ(settings.listeners.at(0).mount_point, "site 1/");
  EXPECT_EQ(settings.listeners.at(1).mount_point, "");
  EXPECT_THAT(OnlyProblem(LoadConf("mount_point a/\nlistener 1\n")),
              HasSubstr("after a listener line"));
  EXPECT_THAT(OnlyProblem(LoadConf("listener 1\nmount_point a/#\n")),
              HasSubstr("mosquitto.conf:2"));
}

TEST_F(MosquittoConf, ReadsFilesAsEditorsSaveThem) {
  const std::string plain = "listener 1884\nallow_anonymous true\n";
  std::string utf16 = "\xFF\xFE";
  for (const char c : plain) utf16.append({c, '\0'});
  for (const std::string& text :
       {utf16, std::string("\xEF\xBB\xBFlistener 1884\r\nallow_anonymous true\r\n"),
        std::string("# c\r  listener\t1884 \r  # c\rAllow_Anonymous True # c")}) {
    const Settings settings = LoadValid(text);
    EXPECT_THAT(ListBinds(settings), ElementsAre("*:1884"));
    EXPECT_TRUE(settings.auth.allow_anonymous);
  }
}

TEST_F(MosquittoConf, LaterSourcesOverrideIt) {
  const Loaded loaded =
      Load({.file = Write("mosquitto.conf",
                          "listener 1883\npassword_file /nowhere\npersistence_location /proc/x\n"),
            .sets = {"auth.password_file=" + Touch("passwd"), "admin.http=8080"},
            .environment = {{"TERNMQ_NODE__DATA_DIR", "/d"}, {"TERNMQ_LISTENERS__0__BIND", "9"}}});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_THAT(loaded.warnings, IsEmpty());
  EXPECT_EQ(loaded.settings.node.data_dir, "/d");
  EXPECT_EQ(loaded.settings.admin.http, (HostPort{"127.0.0.1", 8080}));
  EXPECT_EQ(loaded.settings.listeners.at(0).bind.port, 9);
}

TEST_F(MosquittoConf, StoresDataBesideTheDatabaseAndSuggestsTheImport) {
  const std::string text = "persistence true\npersistence_location " + folder().string() + "/\n";
  EXPECT_EQ(LoadValid(text).node.data_dir, folder() / "ternmq");
  EXPECT_THAT(warnings, Not(Contains(HasSubstr("import"))));
  const std::string database = Touch("mosquitto.db");
  LoadValid(text);
  EXPECT_THAT(warnings, Contains(HasSubstr("ternctl import --mosquitto-db " + database)).Times(1));
}

TEST_F(MosquittoConf, EveryUnsupportedKeyWarnsOnceOrStopsTheStart) {
  std::set<std::string_view> names;
  for (const MosquittoKey& key : ListMosquittoKeys()) {
    EXPECT_TRUE(names.insert(key.name).second) << key.name;
    if (key.support == MosquittoKey::Support::kTranslated) continue;
    std::string name(key.name);
    if (name.back() == '*') name.back() = 'x';
    std::string line = name + " 7\n";
    if (key.value == MosquittoKey::Value::kBoolean) {
      line = name + (key.harmless == "true" ? " false\n" : " true\n");
    }
    const auto mention = HasSubstr(":5: " + name + ": ");
    const Loaded loaded = LoadConf(std::string(kBridgeLines).append(line).append(line));
    if (key.support == MosquittoKey::Support::kRefused) {
      EXPECT_THAT(loaded.problems, Contains(mention));
    } else {
      EXPECT_THAT(loaded.problems, IsEmpty());
      const bool is_note = key.support == MosquittoKey::Support::kIgnored;
      const auto no_effect = HasSubstr(name + ": has no effect");
      EXPECT_THAT(loaded.warnings, Contains(no_effect).Times(is_note ? 0 : 1));
      EXPECT_THAT(loaded.notes, Contains(no_effect).Times(is_note ? 1 : 0));
    }
    if (key.harmless.empty()) continue;
    const Loaded harmless =
        LoadConf(std::string(kBridgeLines).append(name).append(" ").append(key.harmless));
    EXPECT_THAT(harmless.problems, IsEmpty());
    EXPECT_THAT(harmless.warnings, Not(Contains(mention)));
  }
}

TEST_F(MosquittoConf, ProblemsNameTheLineAndTheKeyAsWritten) {
  const std::pair<const char*, const char*> cases[] = {
      {"alow_anonymous true", ":5: alow_anonymous: unknown Mosquitto key; did you mean allow_anon"},
      {"allow_anonymous maybe", ":5: allow_anonymous: \"maybe\" is not valid; expected true or"},
      {"allow_anonymous=true", ":5: allow_anonymous: expected a key, a space and a value"},
      {"allow_anonymous\u00a0true", ":5: allow_anonymous: the line has a no-break space"},
      {"allow_anonymous true\u00a0", R"(:5: allow_anonymous: "true\u00a0" is not valid)"},
      {"password_file", ":5: password_file: has no value"},
      {"password_file /nowhere", ":5 (password_file): auth.password_file: /nowhere cannot be read"},
      {"include_dir /nowhere", ":5: include_dir: /nowhere cannot be read"},
      {"max_packet_size 10MB", ":5: max_packet_size: \"10MB\" is not valid"},
      {"maximum_qos 3", ":5 (maximum_qos): listeners[0].max_qos: "},
      {"listener 65536", ":5: listener: expected a port"},
      {"listener 0", ":5: listener: expected a port"},
      {"listener 1883", ":5 (listener): listeners[1].bind: *:1883 clashes"},
      {"protocol sn", ":5: protocol: \"sn\" is not valid; expected one of mqtt, websockets"},
      {"persistent_client_expiration 14", ":5: persistent_client_expiration: expected"},
      {"acl_file /a\nper_listener_settings true", ":6: per_listener_settings: must come before"},
      {"certfile /c\nkeyfile /k\nuse_identity_as_username true", ":7: use_identity_as_username: "},
      {"accept_protocol_versions 4, 5", ":5: accept_protocol_versions: is not supported"},
      {"enable_proxy_protocol 2\nrequire_certificate true", ":5: enable_proxy_protocol: "},
      {"plugin /x.so\nplugin_opt_a b", "hooks (plugins.md)"},
      {"topic a sideways", ":5: topic: expected PATTERN"},
      {"topic \"a b", ":5: topic: expected PATTERN"},
      {"topic a/#/b", ":5 (topic): bridges[0].topics[1].filter: "},
      {"address other", ":5: address: may occur once"},
      {"bridge_psk 00", ":2 (connection): bridges[0].tls.psk_identity: is required"},
      {"connection d\ntopic a", ":5: connection: needs an address"}};
  for (const auto& [lines, expected] : cases) {
    const Loaded loaded = LoadConf(std::string(kBridgeLines) + lines);
    EXPECT_THAT(loaded.problems, ElementsAre(HasSubstr(expected))) << lines;
  }
  EXPECT_THAT(OnlyProblem(LoadConf("topic a\n")), HasSubstr(":1: topic: belongs to a bridge"));
}

TEST_F(MosquittoConf, ConvertsOnlyWhatItCanTranslate) {
  const Converted refused = ConvertMosquittoFile(Write("a.conf", "auth_plugin x.so\n"));
  EXPECT_EQ(refused.yaml, "");
  EXPECT_THAT(refused.problems, ElementsAre(HasSubstr("a.conf:1: auth_plugin: ")));
  EXPECT_THAT(ConvertMosquittoFile(Write("b.conf", kAnonymous)).problems,
              ElementsAre(HasSubstr("is not a Mosquitto configuration")));
  const Converted elsewhere =
      ConvertMosquittoFile(Write("c.conf", std::string(kBridgeLines) + "bridge_cafile /nowhere\n"));
  EXPECT_THAT(elsewhere.yaml, HasSubstr("    tls:\n      ca: \"/nowhere\"\n"));
  EXPECT_THAT(elsewhere.warnings, Contains(HasSubstr("/nowhere cannot be read")));
}

}  // namespace
}  // namespace tern::config
