#pragma once

#include "tls/certificate_reloader.hpp"

namespace holdfast::tls {

// Programs that were written for release 0.3.0 use this name. It is a class and no alias, because
// they may also declare it themselves.
class CertificateWatch : public CertificateReloader {
 public:
  using CertificateReloader::CertificateReloader;
};

}  // namespace holdfast::tls
