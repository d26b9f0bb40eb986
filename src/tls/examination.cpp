#include "tls/examination.hpp"

#include <algorithm>
#include <array>
#include <ctime>

#include "base/check.hpp"
#include "tls/openssl.hpp"

namespace holdfast::tls {

namespace {

using Kind = Finding::Kind;

WallTime time_of(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return {};
  return WallTime(std::chrono::seconds(::timegm(&parts)));
}

std::string date_of(WallTime time) {
  const std::time_t seconds = time.time_since_epoch().count();
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 40> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M UTC", &parts)};
}

std::string issuer_of(const X509* certificate) {
  std::array<char, 256> name{};
  return X509_NAME_oneline(X509_get_issuer_name(certificate), name.data(), name.size());
}

X509* own_certificate(const Context& context) {
  X509* certificate = SSL_CTX_get0_certificate(context.shared()->ssl.get());
  CHECK(certificate != nullptr);
  return certificate;
}

// Returns the intermediate certificates, which a handshake sends after the leaf. May be null.
STACK_OF(X509) * intermediates_of(const Context& context) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context.shared()->ssl.get(), static_cast<void*>(&chain));
  return chain;
}

// An OpenSSL verify callback that ignores validity dates. examine_dates() checks them separately,
// so that its message can include the date.
int overlook_dates(int is_good, X509_STORE_CTX* verification) {
  const int error = X509_STORE_CTX_get_error(verification);
  const bool is_date =
      error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID;
  return is_good != 0 || is_date ? 1 : 0;
}

struct Chain {
  std::vector<X509*> links;  // from the leaf certificate upwards, as far as they are known
  int error = X509_V_OK;     // why the chain does not lead to a trusted CA
  Owned<X509_STORE_CTX, X509_STORE_CTX_free> owner;
};

Chain build_chain(const Context& context, WallTime now) {
  Chain chain;
  chain.owner.reset(X509_STORE_CTX_new());
  X509_STORE_CTX* verification = chain.owner.get();
  CHECK(X509_STORE_CTX_init(verification, SSL_CTX_get_cert_store(context.shared()->ssl.get()),
                            own_certificate(context), intermediates_of(context)) == 1);
  X509_STORE_CTX_set_time(verification, 0, now.time_since_epoch().count());
  X509_STORE_CTX_set_verify_cb(verification, overlook_dates);
  if (X509_verify_cert(verification) != 1) chain.error = X509_STORE_CTX_get_error(verification);
  const STACK_OF(X509)* links = X509_STORE_CTX_get0_chain(verification);
  chain.links.push_back(own_certificate(context));
  for (int i = 1; i < sk_X509_num(links); ++i) chain.links.push_back(sk_X509_value(links, i));
  ERR_clear_error();
  return chain;
}

void examine_dates(const X509* certificate, const std::string& subject, WallTime now,
                   std::vector<Finding>& findings) {
  const WallTime begin = time_of(X509_get0_notBefore(certificate));
  const WallTime end = time_of(X509_get0_notAfter(certificate));
  if (now >= end) {
    findings.push_back({Kind::kDates, subject + " has expired on " + date_of(end) + "; renew it"});
  } else if (now < begin) {
    findings.push_back({Kind::kDates, subject + " is not valid before " + date_of(begin) +
                                          "; check the clock of this machine"});
  } else if (end - now <= kWarningTime) {
    findings.push_back(
        {Kind::kEndsSoon, subject + " expires on " + date_of(end) + "; renew it before then"});
  }
}

void examine_purposes(X509* certificate, bool is_issuer, const std::string& subject, const Use& use,
                      std::vector<Finding>& findings) {
  const auto lacks = [&](int purpose) {
    return X509_check_purpose(certificate, purpose, is_issuer ? 1 : 0) == 0;
  };
  if (use.accepts && lacks(X509_PURPOSE_SSL_SERVER)) {
    findings.push_back({Kind::kPurpose,
                        subject + " is not made for servers: its key usage must allow serverAuth"});
  }
  if (use.connects && lacks(X509_PURPOSE_SSL_CLIENT)) {
    findings.push_back({Kind::kPurpose, subject +
                                            " is not made for connecting to other nodes: its key "
                                            "usage must allow clientAuth"});
  }
}

bool is_valid_for(X509* certificate, const std::string& host) {
  return X509_check_ip_asc(certificate, host.c_str(), 0) == 1 ||
         X509_check_host(certificate, host.data(), host.size(), 0, nullptr) == 1;
}

}  // namespace

WallTime wall_time_now() {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

std::vector<Finding> examine(const Context& context, const Use& use, WallTime now) {
  const Files& paths = context.shared()->contents.paths;
  const std::string own_subject = "the certificate " + paths.certificate;
  X509* own = own_certificate(context);
  std::vector<Finding> findings;
  if (const std::string name = common_name(*own);
      !use.common_name.empty() && name != use.common_name) {
    findings.push_back({Kind::kName, own_subject + " has the common name '" + name +
                                         "', but must have '" + use.common_name + "'"});
  }
  const Chain chain = build_chain(context, now);
  for (X509* link : chain.links) {
    const std::string subject =
        link == own ? own_subject : "the authority '" + common_name(*link) + "' of " + own_subject;
    examine_dates(link, subject, now, findings);
    examine_purposes(link, link != own, subject, use, findings);
  }
  if (use.shares_authorities && chain.error != X509_V_OK) {
    findings.push_back(
        {Kind::kChain, own_subject + " does not lead to an authority of " + paths.authorities +
                           " (" + X509_verify_cert_error_string(chain.error) +
                           "); its chain ends with the issuer " + issuer_of(chain.links.back()) +
                           ". Append intermediate certificates to its file"});
  }
  if (!use.host.empty() && !is_valid_for(own, use.host)) {
    findings.push_back(
        {Kind::kHost, own_subject + " is not valid for the host " + use.host +
                          ", which clients are told; set --advertise to a name in it"});
  }
  return findings;
}

bool has_lost_its_chain(const Context& renewed, const Context& earlier) {
  const X509_NAME* issuer = X509_get_issuer_name(own_certificate(renewed));
  X509* sent = X509_find_by_subject(intermediates_of(earlier), issuer);
  // The chain is lost if `earlier` sent the issuer's certificate in handshakes, but `renewed` lacks
  // that certificate. A self-signed issuer does not count, because a root need not be sent.
  return sent != nullptr && X509_NAME_cmp(X509_get_issuer_name(sent), issuer) != 0 &&
         build_chain(renewed, wall_time_now()).links.size() == 1;
}

std::vector<std::pair<std::string, WallTime>> chain_ends(const Context& context) {
  const Chain chain = build_chain(context, wall_time_now());
  std::vector<std::pair<std::string, WallTime>> ends;
  for (const X509* link : chain.links) {
    const std::string name = common_name(*link);
    ends.emplace_back(name.empty() ? "(no common name)" : name, time_of(X509_get0_notAfter(link)));
  }
  return ends;
}

std::string valid_until(const Context& context) {
  return date_of(time_of(X509_get0_notAfter(own_certificate(context))));
}

}  // namespace holdfast::tls
