#include "tools/ternctl/http_client.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <sstream>
#include <stdexcept>
#include <utility>

#include "broker/net/system_cas.h"

namespace tern::ctl {
namespace {

constexpr long kConnectTimeoutMs = 5000;
constexpr std::size_t kResponseBytesMax = std::size_t{64} << 20U;

using CurlText = std::unique_ptr<char, decltype(&curl_free)>;

class CurlList {
 public:
  void Add(const std::string& line) {
    curl_slist* const head = curl_slist_append(list_.get(), line.c_str());
    if (head == nullptr) throw std::bad_alloc();
    if (list_ == nullptr) list_.reset(head);
  }
  [[nodiscard]] curl_slist* get() const { return list_.get(); }

 private:
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> list_{nullptr, &curl_slist_free_all};
};

// Empty if the URL does not have that part.
std::string GetUrlPart(CURLU* url, CURLUPart part, unsigned flags = 0) {
  char* text = nullptr;
  if (curl_url_get(url, part, &text, flags) != CURLUE_OK) return {};
  return CurlText(text, &curl_free).get();
}

Endpoint ParseEndpoint(const std::string& text, bool tls_by_default) {
  Endpoint endpoint;
  endpoint.name = text;
  endpoint.has_scheme = text.contains("://");
  const std::string default_scheme = tls_by_default ? "https://" : "http://";
  const std::string whole = endpoint.has_scheme ? text : default_scheme + text;
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> url(curl_url(), &curl_url_cleanup);
  if (url == nullptr) throw std::bad_alloc();
  const bool parsed =
      curl_url_set(url.get(), CURLUPART_URL, whole.c_str(), CURLU_DISALLOW_USER) == CURLUE_OK;
  const std::string scheme = GetUrlPart(url.get(), CURLUPART_SCHEME);
  if (!parsed || (scheme != "http" && scheme != "https") ||
      text.find_first_of("?#") != std::string::npos) {
    throw std::runtime_error("--endpoint: \"" + text +
                             "\" is not valid; expected HOST:PORT, [IPV6]:PORT, or an http:// or "
                             "https:// URL without credentials or query");
  }
  endpoint.tls = scheme == "https";
  endpoint.host = GetUrlPart(url.get(), CURLUPART_HOST);
  endpoint.port = GetUrlPart(url.get(), CURLUPART_PORT, CURLU_DEFAULT_PORT);
  endpoint.base_path = GetUrlPart(url.get(), CURLUPART_PATH);
  while (endpoint.base_path.ends_with('/')) endpoint.base_path.pop_back();
  return endpoint;
}

std::size_t AppendResponse(char* data, std::size_t size, std::size_t count, void* to) {
  auto& body = *static_cast<std::string*>(to);
  const std::size_t bytes = size * count;
  if (body.size() + bytes > kResponseBytesMax) return 0;
  body.append(data, bytes);
  return bytes;
}

// libcurl calls this once the connection is established, before it sends the request.
int MarkSent(void* sent, char*, char*, int, int) {
  *static_cast<bool*>(sent) = true;
  return CURL_PREREQFUNC_OK;
}

std::string DescribeCurlError(CURLcode code, const std::string& detail, bool tls) {
  // Scripts compare this text, and libcurl's own differs between its versions.
  if (code == CURLE_COULDNT_CONNECT) return "Couldn't connect to server";
  std::string text = tls && !detail.empty() ? detail : curl_easy_strerror(code);
  if (code == CURLE_PEER_FAILED_VERIFICATION) {
    text += "; pass the CA with --ca-file, or the certificate's name with --tls-server-name";
  } else if (code == CURLE_SSL_CACERT_BADFILE) {
    text += "; pass a PEM file of CA certificates with --ca-file";
  } else if (code == CURLE_SSL_CONNECT_ERROR) {
    text += "; if the node has no admin.tls, use http://";
  } else if (tls && detail.contains("alert")) {
    text += "; the node may have rejected the certificate in --cert-file";
  }
  return text;
}

}  // namespace

bool Endpoint::is_loopback() const {
  in_addr address{};
  return host == "localhost" || host == "[::1]" ||
         (host.starts_with("127.") && inet_pton(AF_INET, host.c_str(), &address) == 1);
}

std::vector<Endpoint> ParseEndpoints(const ConnectionOptions& options) {
  const bool tls_by_default =
      !options.ca_file.empty() || !options.cert_file.empty() || !options.tls_server_name.empty();
  std::vector<Endpoint> endpoints;
  for (const std::string& list : options.endpoints) {
    std::istringstream items(list + ',');
    for (std::string item; std::getline(items >> std::ws, item, ',');) {
      item.erase(item.find_last_not_of(' ') + 1);
      endpoints.push_back(ParseEndpoint(item, tls_by_default));
    }
  }
  if (endpoints.empty()) endpoints.push_back(ParseEndpoint(kDefaultEndpoint, tls_by_default));
  return endpoints;
}

HttpClient::HttpClient(ConnectionOptions options)
    : options_(std::move(options)), curl_(curl_easy_init(), &curl_easy_cleanup) {
  if (curl_ == nullptr) throw std::bad_alloc();
  if (!options_.key_file.empty() && options_.cert_file.empty()) {
    throw std::runtime_error("--key-file requires --cert-file");
  }
  for (const std::string* file : {&options_.ca_file, &options_.cert_file, &options_.key_file}) {
    if (!file->empty() && ::access(file->c_str(), R_OK) != 0) {
      throw std::runtime_error(*file + ": cannot be read: " + std::strerror(errno));
    }
  }
}

void HttpClient::ConfigureTls(const Endpoint& endpoint) {
  CURL* const curl = curl_.get();
  if (!endpoint.verify_certificate) {
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
  }
  // Without the default directory, --ca-file is the only trust anchor. libcurl then also caches the
  // CA store, which matters to a backup with its many requests.
  curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
  const char* cas = options_.ca_file.empty() ? FindSystemCaFile() : options_.ca_file.c_str();
  if (cas != nullptr) curl_easy_setopt(curl, CURLOPT_CAINFO, cas);
  if (!options_.cert_file.empty()) {
    curl_easy_setopt(curl, CURLOPT_SSLCERT, options_.cert_file.c_str());
  }
  if (!options_.key_file.empty()) curl_easy_setopt(curl, CURLOPT_SSLKEY, options_.key_file.c_str());
}

HttpResult HttpClient::Send(const Endpoint& endpoint, const HttpCall& call) {
  CURL* const curl = curl_.get();
  curl_easy_reset(curl);
  const std::string authority = endpoint.host + ':' + endpoint.port;
  std::string url = (endpoint.tls ? "https://" : "http://") + authority;
  CurlList headers;
  CurlList connect_to;
  if (endpoint.tls) ConfigureTls(endpoint);
  if (endpoint.tls && !options_.tls_server_name.empty()) {
    // libcurl verifies the host of the URL.
    url = "https://" + options_.tls_server_name + ':' + endpoint.port;
    connect_to.Add("::" + authority);
    headers.Add("Host: " + authority);
  }
  url += endpoint.base_path + call.target;
  headers.Add("Content-Type: application/json");
  headers.Add("Expect:");  // saves a round trip before a large body
  if (!call.token.empty()) headers.Add("Authorization: Bearer " + call.token);

  HttpResult result;
  std::array<char, CURL_ERROR_SIZE> detail{};
  curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl, CURLOPT_CONNECT_TO, connect_to.get());
  curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);  // a client may be called ".."
  // libcurl would silently repeat a request that fails on a reused connection.
  curl_easy_setopt(curl, CURLOPT_FORBID_REUSE, 1L);
  curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, kConnectTimeoutMs);
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, static_cast<long>(call.timeout.count()));
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_PROXY, "");
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, &AppendResponse);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &result.body);
  curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, &MarkSent);
  curl_easy_setopt(curl, CURLOPT_PREREQDATA, &result.sent);
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, detail.data());
  if (call.verb != "GET") curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, call.verb.c_str());
  if (call.verb == "POST") {
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(call.body.size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, call.body.data());
  }
  const CURLcode code = curl_easy_perform(curl);
  if (code != CURLE_OK) result.error = DescribeCurlError(code, detail.data(), endpoint.tls);
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &result.status);
  curl_easy_reset(curl);  // drops the pointers to local variables
  return result;
}

std::string EscapeUrlPart(const std::string& text) {
  const CurlText escaped(curl_easy_escape(nullptr, text.data(), static_cast<int>(text.size())),
                         &curl_free);
  if (escaped == nullptr) throw std::bad_alloc();
  return escaped.get();
}

std::string DescribeForeignResponse(long status) {
  return "returned HTTP status " + std::to_string(status) +
         " and no TernMQ response; check that --endpoint is the admin port";
}

}  // namespace tern::ctl
