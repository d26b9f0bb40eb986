// Applies the same random edits to a Document and to a simple reference tree, and compares the two.

#include "json/edits.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/prng.hpp"
#include "json/difference.hpp"

namespace holdfast::json {
namespace {

struct PlainValue {
  std::string label;  // empty for an element of an array
  std::string head;   // a scalar, or an opening bracket
  std::uint32_t string_bytes = 0;
  std::vector<PlainValue> children;

  std::string text() const {
    std::string out = head;
    for (const PlainValue& child : children) out += child.label + child.text() + ',';
    if (!children.empty()) out.pop_back();
    if (opens(head[0])) out += head == "[" ? ']' : '}';
    return out;
  }
};

class RandomEditor {
 public:
  explicit RandomEditor(std::uint64_t seed) : random_(seed) {}

  // Returns a random JSON value that contains at most `values` nested values.
  PlainValue make(std::uint64_t values) {
    PlainValue value;
    if (values > 0 || is_one_in(5)) {
      value.head = is_one_in(2) ? "[" : "{";
      const std::uint64_t count = is_one_in(3) ? values : std::min<std::uint64_t>(values, 5);
      for (std::uint64_t i = 0; i < count; ++i)
        value.children.push_back(make_child(value, values / count - 1));
    } else if (is_one_in(2)) {
      value.head = std::to_string(random_.below(1000));
    } else {
      const std::string bytes = punctuation();
      append_string(value.head, bytes);
      value.string_bytes = static_cast<std::uint32_t>(bytes.size());
    }
    return value;
  }

  // Makes the same random changes in `model` and in `edits`. Along the way, checks that `value`
  // matches `model`.
  void change(PlainValue& model, const Value& value, Edits& edits) {
    if (value.is_string()) return extend(model, value, edits);
    if (!value.is_container()) return;
    const std::uint32_t size = value.size();
    ASSERT_EQ(size, model.children.size());
    std::vector<PlainValue> old = std::exchange(model.children, {});
    for (std::uint32_t i = 0; i < size; ++i) {
      if (is_one_in(1 + size / 3)) {
        change_child(model, std::move(old[i]), value, value.child(i).value(), edits);
      } else {
        model.children.push_back(std::move(old[i]));
      }
    }
    if (is_one_in(4)) edits.append(value, add_child(model), 0);
  }

 private:
  bool is_one_in(std::uint64_t cases) { return random_.below(cases) == 0; }

  // Returns random JSON punctuation for use inside a string. It would confuse a scanner that
  // forgets at a block boundary that it is inside a string.
  std::string punctuation() {
    constexpr std::string_view kBytes = "\"\"\\\\[]{},,:u\n\1";
    std::string bytes(random_.below(is_one_in(200) ? 4000 : 8), ' ');
    for (char& byte : bytes) byte = kBytes[random_.below(kBytes.size())];
    return bytes;
  }

  PlainValue make_child(const PlainValue& parent, std::uint64_t values) {
    PlainValue child = make(values);
    if (parent.head == "[") return child;
    append_string(child.label, punctuation() + std::to_string(++names_));
    child.label += ':';
    return child;
  }

  std::string add_child(PlainValue& parent) {
    parent.children.push_back(make_child(parent, is_one_in(20) ? 200 : random_.below(3)));
    return parent.children.back().label + parent.children.back().text();
  }

  void extend(PlainValue& model, const Value& string, Edits& edits) {
    ASSERT_EQ(string.size(), model.string_bytes);
    const std::string bytes = punctuation();
    std::string escaped;
    append_escaped(escaped, bytes);
    edits.extend_string(string, escaped);
    model.head.insert(model.head.size() - 1, escaped);
    model.string_bytes += static_cast<std::uint32_t>(bytes.size());
  }

  void change_child(PlainValue& model, PlainValue old, const Value& parent, const Value& child,
                    Edits& edits) {
    if (parent.is_object()) {
      ASSERT_EQ(parent.member(old.label).value().begin(), child.begin());
    }
    if (is_one_in(8)) edits.insert_before(child, add_child(model), 0);
    change(old, child, edits);  // has no effect if the child is then removed or replaced
    if (is_one_in(8)) return edits.erase(child, child);
    if (is_one_in(12)) {
      old = make(random_.below(3));
      old.label = child.label();
      edits.replace(child, old.text());
    }
    model.children.push_back(std::move(old));
  }

  Prng random_;
  std::uint64_t names_ = 0;
};

std::uint64_t work_of_searches(const Document& document) {
  const WorkMeter meter;
  const Value root = document.root();
  if (const auto last = root.child(root.size() - 1)) last->size();
  root.member("\"none\":");
  return meter.work();
}

Document patched(Document document, const Document& wanted) {
  for (Difference difference(document, wanted); !difference.is_done();) {
    const Difference::Splice splice = difference.next(1500);
    EXPECT_TRUE(document.splice(splice.offset, splice.removed, splice.added));
  }
  return document;
}

// `--gtest_shuffle --gtest_repeat=N` tries other seeds.
TEST(JsonEdits, RandomEdits_AgreeWithAPlainTree) {
  constexpr std::uint64_t kSeeds = 40;
  const int round = GTEST_FLAG_GET(shuffle) ? testing::UnitTest::GetInstance()->random_seed() : 0;
  const std::uint64_t first = kSeeds * static_cast<std::uint64_t>(round);
  for (std::uint64_t seed = first; seed < first + kSeeds; ++seed) {
    SCOPED_TRACE(seed);
    RandomEditor editor(seed);
    PlainValue model = editor.make(std::uint64_t{8} << (seed % 10));
    Document document = Document::parse(model.text()).value();
    for (int step = 0; step < 15; ++step) {
      Edits edits(Document::kBytesMax);
      editor.change(model, document.root(), edits);
      const Document before = std::exchange(document, edits.apply_to(document).value().document);
      const std::string text = model.text();
      ASSERT_TRUE(document.text() == text) << "in step " << step;
      const Document loaded = Document::of(text);
      ASSERT_EQ(document.digest(), loaded.digest());
      ASSERT_EQ(work_of_searches(document), work_of_searches(loaded));
      ASSERT_EQ(patched(before, document).digest(), document.digest());
    }
  }
}

}  // namespace
}  // namespace holdfast::json
