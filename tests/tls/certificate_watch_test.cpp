#include "tls/certificate_reloader.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tls/certificates.hpp"
#include "tls/custom_certificate.hpp"

namespace holdfast::tls {
namespace {

using std::chrono::days;
using testing::HasSubstr;
using testing::Not;

class OwnCertificate : public testing::Test {
 protected:
  OwnCertificate() {
    std::ofstream(files_.authorities) << root_.pem();
    install(good_, middle_.pem());
  }

  void install(const CustomCertificate& own, const std::string& chain = "") {
    std::ofstream(files_.certificate) << own.pem() << chain;
    std::ofstream(files_.key) << own.key();
  }
  void start(const Use& use = {
                 .connects = true, .shares_authorities = true, .common_name = "node-1"}) {
    watch_.emplace(Context::from_files(files_, Demand::kNone).value(), files_, Demand::kNone, use);
  }
  std::string check(days later = {}) {
    std::string said;
    for (const auto& notice : watch_->check(wall_time_now() + later)) said += notice.text + "\n";
    return said;
  }
  bool uses(const CustomCertificate& own) const {
    return watch_->context().shared()->contents.certificate.starts_with(own.pem());
  }
  // Returns why the certificate and key fail to load, or else the first finding of examine(), if
  // any.
  std::string trouble_with(const std::string& certificate, const std::string& key) const {
    const auto context =
        Context::from_contents({files_, certificate, key, root_.der()}, Demand::kNone, false);
    if (!context) return context.error();
    const auto findings = examine(*context, {.shares_authorities = true}, wall_time_now());
    return findings.empty() ? "" : findings.front().text;
  }

  Certificates folder_;
  const Files files_ = folder_.issue("node-1");
  const CustomCertificate root_{{.name = "root", .last_day = 1000, .is_authority = true}};
  const CustomCertificate middle_{{.name = "middle", .last_day = 500, .is_authority = true},
                                  &root_};
  const CustomCertificate good_{{}, &middle_};
  std::optional<CertificateReloader> watch_;
};

TEST_F(OwnCertificate, NearingItsEnd_IsReportedOnceADayAndAgainWhenItHasExpired) {
  start();
  EXPECT_EQ(check(days(70)), "");
  EXPECT_THAT(check(days(80)), HasSubstr("expires on"));
  EXPECT_EQ(check(days(80)), "");
  EXPECT_THAT(check(days(81)), HasSubstr("expires on"));
  EXPECT_THAT(check(days(101)), HasSubstr("has expired"));
}

TEST_F(OwnCertificate, AuthorityEndsFirst_IsNamed) {
  install(CustomCertificate({.last_day = 900}, &middle_), middle_.pem());
  start();
  EXPECT_THAT(check(days(490)), HasSubstr("the authority 'middle'"));
}

TEST_F(OwnCertificate, BadRenewal_IsRefusedWithItsCause) {
  start();
  const CustomCertificate stranger({.name = "stranger", .is_authority = true});
  const auto expect_kept = [&](const CustomCertificate& renewed, const char* cause) {
    install(renewed);
    EXPECT_THAT(check(), AllOf(HasSubstr("stays in use"), HasSubstr(cause)));
    EXPECT_TRUE(uses(good_)) << cause;
  };
  expect_kept(CustomCertificate({.first_day = -9, .last_day = -1}, &root_), "has expired");
  expect_kept(CustomCertificate({.purposes = "serverAuth"}, &root_), "clientAuth");
  expect_kept(CustomCertificate({.purposes = "clientAuth"}, &root_), "serverAuth");
  expect_kept(CustomCertificate({.name = "node-2"}, &root_), "must have 'node-1'");
  expect_kept(CustomCertificate({}, &stranger), "does not lead to an authority");
}

TEST_F(OwnCertificate, RenewalWithoutItsIntermediate_IsRefusedForClientsToo) {
  start({});
  install(CustomCertificate({}, &middle_));
  EXPECT_THAT(check(), HasSubstr("lacks the intermediate"));
  EXPECT_TRUE(uses(good_));
}

TEST_F(OwnCertificate, RenewalThatIsNotValidYet_IsTakenWhenItIs) {
  start();
  const CustomCertificate renewed({.first_day = 2}, &root_);
  install(renewed);
  EXPECT_THAT(check(), HasSubstr("not valid before"));
  EXPECT_THAT(check(days(3)), HasSubstr("is read again"));
  EXPECT_TRUE(uses(renewed));
}

TEST_F(OwnCertificate, RenewalInSteps_IsTakenWhenItIsComplete) {
  start();
  const CustomCertificate renewed({}, &root_);
  std::ofstream(files_.certificate) << renewed.pem();
  EXPECT_THAT(check(), HasSubstr("does not match"));
  std::filesystem::remove(files_.key);
  EXPECT_THAT(check(), HasSubstr("No such file"));
  std::ofstream(files_.key) << renewed.key();
  EXPECT_THAT(check(), HasSubstr("is read again"));
  EXPECT_TRUE(uses(renewed));
}

TEST_F(OwnCertificate, OtherHost_IsOnlyAWarning) {
  start({.host = "store.example"});
  const auto notices = watch_->check(wall_time_now());
  ASSERT_EQ(notices.size(), 1);
  EXPECT_EQ(notices.front().level, CertificateReloader::Notice::Level::kWarning);
  EXPECT_THAT(notices.front().text, HasSubstr("store.example"));
}

TEST_F(OwnCertificate, FilesInOtherForms_AreUsed) {
  const std::string chain = good_.pem() + middle_.pem();
  std::string utf16 = "\xFF\xFE";
  std::string crlf = "\xEF\xBB\xBF";
  for (const char c : chain) {
    utf16 += {c, '\0'};
    crlf += c == '\n' ? std::string("\r\n") : std::string(1, c);
  }
  for (const std::string& bytes :
       {root_.pem() + middle_.pem() + good_.pem(), good_.der() + middle_.der(), good_.key() + chain,
        good_.pem() + "\xEF\xBB\xBF" + middle_.pem(), utf16, crlf}) {
    EXPECT_EQ(trouble_with(bytes, good_.key()), "") << bytes;
  }
  EXPECT_EQ(trouble_with(chain, good_.key_der()), "");
}

TEST_F(OwnCertificate, UnusableFiles_AreRefusedWithTheCause) {
  EXPECT_THAT(trouble_with(good_.pem(), good_.key("abcd")), HasSubstr("pass phrase"));
  EXPECT_THAT(trouble_with(good_.key(), good_.pem()),
              HasSubstr("a private key, but no certificate"));
  EXPECT_THAT(trouble_with("", good_.key()), HasSubstr("empty"));
  EXPECT_THAT(trouble_with(good_.pem().substr(0, 200), good_.key()), HasSubstr("incomplete"));
  const std::string unended = good_.pem().substr(0, good_.pem().size() - 1);
  for (const std::string& bytes : {good_.pem() + middle_.pem().substr(0, 200),
                                   good_.pem() + "  " + middle_.pem(), unended + middle_.pem()}) {
    EXPECT_THAT(trouble_with(bytes, good_.key()), HasSubstr("a line of their own")) << bytes;
  }
  EXPECT_THAT(trouble_with(good_.pem(), "hunter2"),
              AllOf(HasSubstr("PEM"), Not(HasSubstr("hunter"))));
}

}  // namespace
}  // namespace holdfast::tls
