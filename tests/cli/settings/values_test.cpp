#include "cli/settings/values.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/settings/addresses.hpp"
#include "cli/settings/secrets.hpp"

namespace holdfast::cli {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

std::string refusal_of(const std::function<void(Remarks&)>& read) {
  try {
    Remarks remarks;
    read(remarks);
  } catch (const BadValue& error) {
    return error.what();
  }
  return "accepted";
}

TEST(ReadSize, UsualForms_AreReadWithoutARemark) {
  for (const auto& [text, bytes] : {std::pair<const char*, std::uint64_t>{"0", 0},
                                    {"4096", 4096},
                                    {"5b", 5},
                                    {"010mb", 10 << 20},
                                    {"4k", 4000},
                                    {"100M", 100'000'000},
                                    {"1.5g", 1'500'000'000},
                                    {"18446744073709551615", UINT64_MAX},
                                    {"64kb", 64 << 10},
                                    {" 64 KiB ", 64 << 10},
                                    {"2Mi", 2 << 20},
                                    {"1.5GB", 3 << 29},
                                    {"1e9", 1'000'000'000},
                                    {"1000000.0", 1'000'000},
                                    {"1tb", 1ULL << 40}}) {
    Remarks remarks;
    EXPECT_EQ(read_size(text, remarks), bytes) << text;
    EXPECT_THAT(remarks, IsEmpty()) << text;
  }
}

TEST(ReadSize, DotBeforeThreeDigits_IsADecimalPointAndSaysSo) {
  Remarks remarks;
  EXPECT_EQ(read_size("1.500kb", remarks), 1536);
  EXPECT_THAT(remarks, ElementsAre(HasSubstr("decimal point")));
}

TEST(ReadSize, Nonsense_IsRefusedWithAnExample) {
  for (const char* text : {"", "huge", "mb", "1,5gb", "10,000", "1.000", "1.5", "-1", "-1gb",
                           "0x10", "50%", "1gb2", "16777216tb", "99999999999999999999", "1e30"}) {
    EXPECT_THAT(refusal_of([&](Remarks& r) { read_size(text, r); }), HasSubstr("64kb")) << text;
  }
}

TEST(ReadTime, UsualForms_AreRead) {
  for (const auto& [text, time] : {std::pair<const char*, Duration>{"0", 0s},
                                   {"7us", 7us},
                                   {"7µs", 7us},
                                   {"60 ms", 60ms},
                                   {"1.5s", 1500ms},
                                   {"5M", 5min},
                                   {"5 minutes", 5min},
                                   {"1h", 1h},
                                   {"1h 30m", 90min},
                                   {"1m30s", 90s},
                                   {"010s", 10s}}) {
    Remarks remarks;
    EXPECT_EQ(read_time(text, BareTime::kRefused, remarks), time) << text;
    EXPECT_EQ(read_time(time_as_text(time), BareTime::kRefused, remarks), time) << text;
  }
}

TEST(ReadTime, NumberWithoutAUnit_IsSecondsOnlyWhereThatIsUsual) {
  Remarks remarks;
  EXPECT_EQ(read_time("010", BareTime::kSeconds, remarks), 10s);
  EXPECT_EQ(read_time(".5", BareTime::kSeconds, remarks), 500ms);
  const auto refusal = [](const char* text) {
    return refusal_of([&](Remarks& r) { read_time(text, BareTime::kRefused, r); });
  };
  EXPECT_THAT(refusal("300"), HasSubstr("300ms or 300s"));
  for (const char* text : {"", "soon", "-1s", "1,5s", "1m30", "nan"}) {
    EXPECT_THAT(refusal(text), HasSubstr("1.5s")) << text;
  }
  EXPECT_THAT(refusal("1e30s"), HasSubstr("too long"));
}

TEST(ReadChoice, OtherUsualWords_AreUnderstood) {
  EXPECT_EQ(read_choice("WARNING", {"info", "warn"}), "warn");
  EXPECT_EQ(read_choice("true", {"no", "optional", "yes"}), "yes");
  EXPECT_EQ(read_choice("0", {"yes", "no"}), "no");
  EXPECT_EQ(read_choice("read_index", {"read-index", "lease"}), "read-index");
  EXPECT_EQ(refusal_of([](Remarks&) { read_choice("", {"yes", "no"}); }), "'' is none of yes, no");
}

TEST(ReadCluster, BlanksAndALastComma_AreLeftOut) {
  EXPECT_EQ(read_cluster("1=a:1, 2 = [::1]:2,"),
            (std::map<NodeId, Address>{{NodeId(1), {"a", 1}}, {NodeId(2), {"::1", 2}}}));
}

TEST(ReadCluster, MalformedParts_AreRefused) {
  for (const char* text :
       {"", "1", "1=", "=a:1", "1=a", "x=a:1", "0=a:1", "1=a:99999", "-1=a:1", "1=a:1 2=b:2"}) {
    EXPECT_THAT(refusal_of([&](Remarks&) { read_cluster(text); }), HasSubstr("ID=HOST:PORT"));
  }
}

TEST(ReadAddress, IncompleteOnes_AreRefusedWithTheCause) {
  for (const auto& [text, cause] : {std::pair{":7000", "127.0.0.1:7000"},
                                    {"7000", "0.0.0.0"},
                                    {"host", "port is missing"},
                                    {"::1:7000", "brackets"}}) {
    EXPECT_THAT(refusal_of([&](Remarks&) { read_address(text); }), HasSubstr(cause));
  }
}

TEST(ReadServers, AddressesAndUrls_AreRead) {
  const ServerList list = read_servers("rediss://app:p%40s,s@a, b:2, :3, rediss://[::1]/0");
  EXPECT_THAT(list.addresses, ElementsAre(Address{"a", 6379}, Address{"b", 2},
                                          Address{"127.0.0.1", 3}, Address{"::1", 6379}));
  EXPECT_EQ(list.user, "app");
  EXPECT_EQ(list.password, "p@s,s");
  EXPECT_TRUE(list.uses_tls);
}

TEST(ReadServers, PasswordWithUnescapedCharacters_IsReadAsTyped) {
  for (const std::string password : {"a@b", "a/b+c=", "a#b?c", "a:b", "a b", "50%", "%zz", "[ä]"}) {
    const ServerList list = read_servers("redis://app:" + password + "@my_host:7000");
    EXPECT_EQ(list.password, password);
    EXPECT_THAT(list.addresses, ElementsAre(Address{"my_host", 7000})) << password;
  }
}

TEST(ReadServers, HostBeginsLikeAnAddress_IsReadWhole) {
  EXPECT_EQ(read_servers("redis://10.0.0.1.nip.io:7001").addresses.at(0),
            (Address{"10.0.0.1.nip.io", 7001}));
}

TEST(ReadServers, BadUrls_AreRefusedWithoutTheirPassword) {
  for (const char* text :
       {"http://:hunter2@a", "redis://:hunter2@a/3", "redis://:hunter2@a?x=1", "redis://u:hunter2",
        "u:hunter2@a:1", "u:hunter2,x@a:1", "redis://:hunter2@a,redis://:other@b",
        "redis://:hunter2@a,rediss://b", "redis://:hunter2@a:99999", "redis://:hunter2@::1"}) {
    EXPECT_THAT(refusal_of([&](Remarks&) { read_servers(text); }),
                AllOf(Not(HasSubstr("hunter2")), Not("accepted")))
        << text;
  }
}

TEST(TakeLogin, UrlCountsUnlessASettingOfItsOwnHasPrecedence) {
  const auto login = [](const char* url, Source of_url, Source of_password) {
    std::string user;
    std::string password = of_password == Source::kDefault ? "" : "own";
    take_login(read_servers(url), of_url, {user, Source::kDefault}, {password, of_password});
    return user + ":" + password;
  };
  EXPECT_EQ(login("redis://u:p@a", Source::kFlag, Source::kVariable), "u:p");
  EXPECT_EQ(login("redis://u:p@a", Source::kVariable, Source::kVariable), "u:own");
  EXPECT_EQ(login("redis://x@a", Source::kFlag, Source::kDefault), ":x");
  EXPECT_EQ(login("redis://x@a", Source::kFlag, Source::kVariable), "x:own");
}

TEST(ExamineSecret, InvisibleBytes_AreNamed) {
  const auto remarks_on = [](std::string_view secret, SecretKind kind = SecretKind::kPassword) {
    Remarks remarks;
    examine_secret(secret, kind, remarks);
    return remarks;
  };
  for (const auto& [secret, cause] : {std::pair{"\xEF\xBB\xBFpw", "byte order mark"},
                                      {"\xFF\xFEp", "UTF-16"},
                                      {"pw ", "blank"},
                                      {"\tpw", "blank"},
                                      {"pw\xC2\xA0", "no-break"},
                                      {"p\nw", "several lines"},
                                      {"\"pw\"", "quotes"},
                                      {"pw\x1A", "control"},
                                      {"p\xE4w", "not in UTF-8"}}) {
    EXPECT_THAT(remarks_on(secret), ElementsAre(HasSubstr(cause)));
  }
  EXPECT_THAT(remarks_on("correct hörse"), IsEmpty());
  EXPECT_THAT(remarks_on("\x01\xF7\n\x90 ", SecretKind::kKey), IsEmpty());
}

TEST(HidePasswords, FlagsAndUrls_AreOverwritten) {
  std::vector<std::string> args{"holdfast", "--password", "ab", "--password=c", "redis://u:p@h:1"};
  std::vector<char*> argv(args.size());
  std::ranges::transform(args, argv.begin(), [](std::string& arg) { return arg.data(); });
  hide_passwords(static_cast<int>(argv.size()), argv.data());
  EXPECT_THAT(args, ElementsAre("holdfast", "--password", "xx", "--password=x", "redis://xxx@h:1"));
}

}  // namespace
}  // namespace holdfast::cli
