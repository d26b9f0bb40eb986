// Tests the RDB encodings in which RedisJSON and RedisBloom store their values.

#include <gmock/gmock.h>

#include "base/prng.hpp"
#include "kv/machine.hpp"
#include "kv/rdb/cbor.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/rdb/rdb_value.hpp"

namespace holdfast::kv {
namespace {

class ModuleValue : public testing::Test {
 protected:
  ModuleValue() { machine_.raise_rules(); }

  // Decodes a hex dump such as "07 81 45".
  static std::string bytes(const std::string& digits) {
    std::string result;
    for (std::size_t at = 0; at < digits.size(); at += 3)
      result += static_cast<char>(std::stoi(digits.substr(at, 2), nullptr, 16));
    return result;
  }
  static std::string document(char version, std::string_view content) {
    std::string body = bytes("07 81 45 e2 52 38 df 91 2c") + version + '\5';
    put_rdb_string(content, body);
    return body + '\0';
  }
  std::string dumped(const std::string& key) {
    const Reply reply = machine_.run({"DUMP", key});
    return std::string(open_payload(std::get<Reply::Bulk>(reply.value).bytes.view()).value().body);
  }
  std::string filter() {
    machine_.run({"BF.INSERT", "filter", "CAPACITY", "2", "ITEMS", "a", "b", "c"});
    return dumped("filter");
  }
  Reply restore(const std::string& body) {
    return machine_.run({"RESTORE", "k", "0", with_footer(body), "REPLACE"});
  }

  Machine machine_;
  Reply bad_format_ = Reply::error("ERR Bad data format");
};

TEST_F(ModuleValue, Document_IsDumpedAsCompactText) {
  for (const std::string text :
       {"7", "{}", "null", R"({"z":[0.1,18446744073709551615],"a":"ü"})"}) {
    ASSERT_EQ(restore(document(3, " " + text + "\n")), kOk) << text;
    EXPECT_EQ(dumped("k"), document(3, text));
    EXPECT_EQ(restore(document(3, text)), kOk);
  }
}

TEST_F(ModuleValue, Cbor_BecomesTheSameValues) {
  for (const auto& [cbor, text] : std::vector<std::pair<std::string, std::string>>{
           {"a2 61 7a 83 f4 f5 f6 60 a0", R"({"z":[false,true,null],"":{}})"},
           {"63 22 0a 00", R"("\"\n\u0000")"},
           {"84 17 18 ff 20 39 01 00", "[23,255,-1,-257]"},
           {"1b ff ff ff ff ff ff ff ff", "18446744073709551615"},
           {"3b 7f ff ff ff ff ff ff ff", "-9223372036854775808"},
           {"83 f9 c0 00 fa 3e 80 00 00 fb 3f b9 99 99 99 99 99 9a", "[-2.0,0.25,0.1]"},
           {"83 d8 40 41 ff d8 48 42 ff 01 d8 46 40", "[[255],[-1,1],[]]"},
           {"82 d8 45 42 00 80 d8 4d 42 00 80", "[[32768],[-32768]]"},
           {"d8 4f 48 fe ff ff ff ff ff ff ff", "[-2]"},
           {"82 d8 54 44 00 3e 00 80 d8 55 44 00 00 20 41", "[[1.5,-0.0],[10.0]]"},
           {"da 00 01 00 00 42 c0 3f", "[1.5]"}}) {
    EXPECT_EQ(restore(document(4, bytes(cbor))), kOk) << cbor;
    EXPECT_EQ(machine_.run({"JSON.GET", "k"}), b(text));
  }
}

TEST_F(ModuleValue, ThatIsNoJson_IsRefused) {
  for (const char* cbor :
       {"", "01 01", "82 01", "a1 01 01", "41 00", "61 ff", "f7", "f9 7e 00", "9f ff",
        "d8 45 41 00", "c1 40", "9b ff ff ff ff ff ff ff ff", "3b 80 00 00 00 00 00 00 00"}) {
    EXPECT_EQ(restore(document(4, bytes(cbor))), bad_format_) << cbor;
  }
  for (const std::string& body :
       {document(3, ""), document(3, "{"), document(0, "{}"), document(5, "{}"),
        document(3, std::string(100'000, '[')), document(4, std::string(100'000, '\x81'))}) {
    EXPECT_EQ(restore(body), bad_format_);
  }
  EXPECT_EQ(machine_.run({"DBSIZE"}), n(0));
}

TEST_F(ModuleValue, CborWhoseTextIsTooLong_IsRefused) {
  const std::string cbor = bytes("98 c8") + std::string(200, '\xf4');
  EXPECT_EQ(cbor_to_json(cbor, 1201).value().size(), 1201U);
  machine_.value_bytes_max = 1200;
  EXPECT_THAT(error_of(restore(document(4, cbor))), testing::HasSubstr("exceeds"));
}

TEST_F(ModuleValue, WithRandomDamage_IsRefusedOrSurvivesADump) {
  Prng prng(1);
  for (const std::string& whole : {filter(), document(3, R"({"a":[1.5,"b",null]})"),
                                   document(4, bytes("a1 61 61 82 f9 3e 00 d8 45 42 01 02"))}) {
    for (std::size_t size = 0; size < whole.size(); ++size)
      ASSERT_EQ(restore(whole.substr(0, size)), bad_format_) << size;
    for (int round = 0; round < 300; ++round) {
      std::string body = whole;
      body[1 + prng.below(body.size() - 1)] = static_cast<char>(prng.next());
      if (restore(body).is_error()) continue;
      machine_.run({"BF.ADD", "k", "d"});
      const std::string accepted = dumped("k");
      ASSERT_EQ(restore(accepted), kOk);
      ASSERT_EQ(dumped("k"), accepted);
    }
  }
}

TEST_F(ModuleValue, UnderOlderRules_CannotBeCreated) {
  Machine old;
  old.raise_rules(feature::kDocuments.since - 1);
  for (const std::string& body : {filter(), document(3, "{}")}) {
    EXPECT_EQ(old.run({"RESTORE", "k", "0", with_footer(body)}), bad_format_);
    EXPECT_TRUE(old.run({"IMPORT", "RESTORE", "10", "k", "0", body}).is_error());
    EXPECT_TRUE(old.run({"IMPORT", "APPEND", "10", "k", body}).is_error());
  }
  EXPECT_TRUE(old.run({"EVAL", "redis.call('bf.add', 'k', 1)", "0"}).is_error());
  EXPECT_TRUE(old.run({"EVAL", "redis.call('json.set', 'k', '$', 1)", "0"}).is_error());
  EXPECT_EQ(old.run({"DBSIZE"}), n(0));
}

}  // namespace
}  // namespace holdfast::kv
