// These tests open no connections. They only read the S3 settings and sign requests.

#include "tools/bucket/settings.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tools/bucket/encodings.hpp"
#include "tools/bucket/upload.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools::bucket {
namespace {

Settings settings_with_keys(Variables variables) {
  variables.insert({{"AWS_ACCESS_KEY_ID", "id"}, {"AWS_SECRET_ACCESS_KEY", "secret"}});
  return Settings(variables);
}

std::string url_of_bucket(const Variables& variables, const std::string& bucket = "saved") {
  return settings_with_keys(variables).endpoint_of(bucket).url();
}

TEST(BucketSettings, Region_NamesTheEndpointOfS3) {
  const Variables ireland{{"AWS_REGION", "eu-west-1"}, {"AWS_DEFAULT_REGION", "other"}};
  EXPECT_EQ(url_of_bucket(ireland), "https://saved.s3.eu-west-1.amazonaws.com");
  EXPECT_EQ(url_of_bucket(ireland, "a.b"), "https://s3.eu-west-1.amazonaws.com/a.b");
  EXPECT_EQ(url_of_bucket({{"AWS_DEFAULT_REGION", "cn-north-1"}}),
            "https://saved.s3.cn-north-1.amazonaws.com.cn");
  EXPECT_EQ(url_of_bucket({{"AWS_REGION", "us-east-2"},
                           {"AWS_USE_FIPS_ENDPOINT", "true"},
                           {"AWS_USE_DUALSTACK_ENDPOINT", "True"}}),
            "https://saved.s3-fips.dualstack.us-east-2.amazonaws.com");
  EXPECT_THROW(url_of_bucket({}), BadValue);
  EXPECT_THROW(url_of_bucket({{"AWS_REGION", "example.org/"}}), BadValue);
}

TEST(BucketSettings, OwnEndpoint_ComesBeforeTheRegion) {
  Variables variables{{"AWS_REGION", "eu-west-1"}, {"AWS_ENDPOINT_URL", "http://[::1]:9000/"}};
  EXPECT_EQ(url_of_bucket(variables), "http://[::1]:9000/saved");
  variables["AWS_ENDPOINT_URL"] = "http://10.0.0.1.nip.io:9000";
  EXPECT_EQ(url_of_bucket(variables), "http://10.0.0.1.nip.io:9000/saved");
  variables["AWS_ENDPOINT_URL_S3"] = "store.test:443/s3\n";
  EXPECT_EQ(url_of_bucket(variables), "https://store.test/s3/saved");
  variables["HOLDFAST_S3_ADDRESSING"] = "virtual";
  EXPECT_EQ(url_of_bucket(variables), "https://saved.store.test/s3");
  for (const char* wrong : {"ftp://a", "http://", "http://a:b", "http://a?b", "s3://a",
                            "http://a:99999", "http://u:p@a", "http://a#b", "http://a b"})
    EXPECT_THROW(url_of_bucket({{"AWS_ENDPOINT_URL", wrong}}), BadValue) << wrong;
}

TEST(BucketSettings, WebIdentity_GoesToTheGivenEndpointOrToStsOfTheRegion) {
  Variables variables{{"AWS_WEB_IDENTITY_TOKEN_FILE", "token"}, {"AWS_ENDPOINT_URL_S3", "a.test"}};
  const auto sts = [&] { return std::get<WebIdentity>(Settings(variables).credentials).sts.url(); };
  EXPECT_THROW(sts(), BadValue);
  variables["AWS_REGION"] = "eu-west-1";
  EXPECT_EQ(sts(), "https://sts.eu-west-1.amazonaws.com");
  variables["AWS_ENDPOINT_URL"] = "b.test";
  EXPECT_EQ(sts(), "https://b.test");
  variables["AWS_ENDPOINT_URL_STS"] = "c.test";
  EXPECT_EQ(sts(), "https://c.test");
  EXPECT_TRUE(std::holds_alternative<Credentials>(settings_with_keys(variables).credentials));
}

TEST(BucketSettings, ConfigFile_HasProfilesAndNestedSettings) {
  const std::string path = testing::TempDir() + "aws-config-" + std::to_string(::getpid());
  std::ofstream(path) << "[profile  own] ; a comment\n"
                         "services = local\n"
                         "s3 =\n"
                         "  addressing_style = virtual\n"
                         "# region = wrong\n"
                         "region = lab\n"
                         "[services local]\n"
                         "sts =\n"
                         "  endpoint_url = http://sts.test\n"
                         "s3 =\n"
                         "  endpoint_url = http://s3.test\n"
                         "[default]\n"
                         "region = eu-west-1\n"
                         "role_arn = another\n"
                         "aws_access_key_id = a\n"
                         "aws_secret_access_key = b\n";
  const Settings own = settings_with_keys({{"AWS_CONFIG_FILE", path}, {"AWS_PROFILE", "own"}});
  EXPECT_EQ(own.endpoint_of("saved").url(), "http://saved.s3.test");
  EXPECT_EQ(own.region, "lab");
  EXPECT_THROW(settings_with_keys({{"AWS_CONFIG_FILE", path}, {"AWS_PROFILE", "none"}}), BadValue);
  EXPECT_THROW(Settings(Variables{{"AWS_CONFIG_FILE", path}}), BadValue) << "it can't take a role";
  std::filesystem::remove(path);
}

// botocore gives this signature for the same request.
TEST(BucketSignature, Request_IsSignedAsByTheLibraryOfAws) {
  Request request{.method = "PUT",
                  .path = "/saved/" + path_encoded("mön day+1/~a"),
                  .query = {{"partNumber", "2"}, {"uploadId", "a/b+c="}},
                  .headers = {{"host", "127.0.0.1:9000"}},
                  .body = "bytes"};
  sign(request, {"id", "secret", "token"}, "eu-west-1", 1'800'000'000'000);
  EXPECT_EQ(request.headers["authorization"],
            "AWS4-HMAC-SHA256 Credential=id/20270115/eu-west-1/s3/aws4_request, "
            "SignedHeaders=host;x-amz-content-sha256;x-amz-date;x-amz-security-token, "
            "Signature=ceac117abb6374d116f652b7bc6c2a921db9c39cd8e7f179d36d4b6ddc06b861");
}

TEST(BucketUpload, ObjectGrows_PartsAreTheSmallestThatTakeIt) {
  constexpr std::uint64_t kMiB = 1 << 20;
  const PartLimits limits = PartLimits::of({});
  EXPECT_EQ(limits.part_bytes_for(0), 8 * kMiB);
  EXPECT_EQ(limits.part_bytes_for(80'000 * kMiB), 8 * kMiB);
  EXPECT_EQ(limits.part_bytes_for(80'000 * kMiB + 1), 16 * kMiB);
  EXPECT_EQ(limits.part_bytes_for(kMiB * kMiB), 112 * kMiB);
  EXPECT_EQ(limits.part_bytes_for(UINT64_MAX), 512 * kMiB);
}

TEST(BucketXml, DocumentIsCutOff_HasNoRoot) {
  const std::string document =
      " <?xml version=\"1.0\"?>\n<A x=\"y\"><B><C>&quot;1&#34;</C></B></A>";
  EXPECT_EQ(Xml::parse(document).text_of("C"), "\"1\"");
  for (std::size_t size = 0; size < document.size(); ++size)
    EXPECT_EQ(Xml::parse(document.substr(0, size)).name, "") << size;
}

}  // namespace
}  // namespace holdfast::tools::bucket
