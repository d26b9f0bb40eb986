#pragma once

#include "tls/certificate_reloader.hpp"

namespace holdfast::tls {

// The name of CertificateReloader in release 0.3.0, kept for programs that use it. It is a class
// rather than an alias, because those programs may forward-declare it.
class CertificateWatch : public CertificateReloader {
 public:
  using CertificateReloader::CertificateReloader;
};

}  // namespace holdfast::tls
