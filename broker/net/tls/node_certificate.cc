#include "broker/net/tls/node_certificate.h"

#include <memory>
#include <vector>

#include "broker/net/tls/pem.h"

namespace tern::tls {
namespace {

void FreeCertificateStack(STACK_OF(X509) * stack) {
  sk_X509_free(stack);
}

}  // namespace

std::string VerifyNodeCertificate(const std::string& cert_file, const std::string& ca_file,
                                  const std::string& host) {
  std::string problem;
  const std::vector<X509Ptr> chain = ReadCertificates(cert_file, problem);
  const std::vector<X509Ptr> cas = ReadCertificates(ca_file, problem);
  if (chain.empty() || cas.empty()) return problem;
  const std::unique_ptr<X509_STORE, FreeWith<&X509_STORE_free>> store(X509_STORE_new());
  const std::unique_ptr<STACK_OF(X509), decltype(&FreeCertificateStack)> untrusted(
      sk_X509_new_null(), &FreeCertificateStack);
  for (const X509Ptr& ca : cas) X509_STORE_add_cert(store.get(), ca.get());
  for (const X509Ptr& one : chain) sk_X509_push(untrusted.get(), one.get());

  for (const int purpose : {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT}) {
    const std::unique_ptr<X509_STORE_CTX, FreeWith<&X509_STORE_CTX_free>> context(
        X509_STORE_CTX_new());
    if (context == nullptr || X509_STORE_CTX_init(context.get(), store.get(), chain.front().get(),
                                                  untrusted.get()) != 1) {
      return TakeError();
    }
    X509_STORE_CTX_set_purpose(context.get(), purpose);
    X509_VERIFY_PARAM* parameters = X509_STORE_CTX_get0_param(context.get());
    if (X509_VERIFY_PARAM_set1_ip_asc(parameters, host.c_str()) != 1) {
      X509_VERIFY_PARAM_set1_host(parameters, host.data(), host.size());
    }
    const bool valid = X509_verify_cert(context.get()) == 1;
    ERR_clear_error();
    if (!valid) return X509_verify_cert_error_string(X509_STORE_CTX_get_error(context.get()));
  }
  return {};
}

}  // namespace tern::tls
