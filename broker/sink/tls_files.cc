#include "broker/sink/tls_files.h"

#include <libpq-fe.h>

#include <memory>

#include "broker/sink/kafka_properties.h"

namespace tern::sink {

std::map<std::string, std::string> ListTlsFiles(const config::Sink& settings) {
  std::map<std::string, std::string> files{{"http.tls.ca", settings.http.tls.ca},
                                           {"http.tls.cert", settings.http.tls.cert},
                                           {"influxdb.tls.ca", settings.influxdb.tls.ca},
                                           {"influxdb.tls.cert", settings.influxdb.tls.cert}};
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(settings.postgresql.url.c_str(), nullptr), PQconninfoFree);
  for (const auto* each = options.get(); each != nullptr && each->keyword != nullptr; ++each) {
    const std::string key = each->keyword;
    if (each->val != nullptr && (key == "sslrootcert" || key == "sslcert" || key == "sslcrl")) {
      files[key] = each->val;
    }
  }
  if (settings.kafka.properties_file.empty()) return files;
  KafkaProperties properties;
  if (properties.Read(settings.kafka.properties_file).has_value()) return files;
  for (const char* const key :
       {"ssl.ca.location", "ssl.certificate.location", "ssl.crl.location"}) {
    files[key] = properties.Get(key);
  }
  return files;
}

}  // namespace tern::sink
