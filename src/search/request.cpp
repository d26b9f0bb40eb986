#include "search/request.hpp"

namespace holdfast::search {

QueryText take_query(Arguments& in) {
  in.word("the index");
  QueryText query;
  query.text = in.word("the query");
  return query;
}

void take_query_option(Arguments& in, QueryText& query) {
  if (in.take("PARAMS")) {
    const Words words = in.list("PARAMS");
    if (words.size() % 2 != 0) refuse("Parameters must be specified in PARAM VALUE pairs");
    for (std::size_t i = 0; i < words.size(); i += 2) {
      if (!query.parameters.emplace(words[i], words[i + 1]).second)
        refuse("Duplicate parameter `", words[i], "`");
    }
  } else if (in.take("DIALECT")) {
    const std::string_view dialect = in.word("DIALECT");
    if (dialect != "1" && dialect != "2")
      refuse("DIALECT ", dialect, " is not supported; use 1 or 2");
    query.dialect = dialect == "1" ? 1 : 2;
  } else if (in.take("VERBATIM")) {
    query.is_verbatim = true;
  } else if (in.take("SCORER")) {
    if (!in.take("BM25STD")) refuse_unsupported("SCORER", in.word("SCORER"));
  } else if (in.take("LANGUAGE")) {
    query.language = take_language(in);
  } else if (in.take("TIMEOUT")) {
    in.count("TIMEOUT");  // the value is ignored, because a search never returns partial results
  } else if (in.take("FORMAT")) {
    if (!in.take("STRING")) refuse_unsupported("FORMAT", in.word("FORMAT"));
  } else if (!in.take("WITHCOUNT") && !in.take("WITHOUTCOUNT")) {
    refuse_unsupported("option", in.word("the query"));
  }
}

Window take_window(Arguments& in) {
  return {in.count("LIMIT"), in.count("LIMIT")};
}

void take_selections(Arguments& in, std::string_view option, std::vector<Selection>& selections) {
  for (Arguments list(in.list(option)); !list.empty();) {
    const std::string_view source = without_at(list.word(option));
    selections.push_back({source, list.take("AS") ? list.word("AS") : source});
    if (selections.size() > 1024)
      refuse("Bad arguments for ", option, ": at most 1024 fields are allowed");
  }
  if (in.take("AS"))
    refuse("Bad arguments for ", option, ": the count must include `AS` and the name after it");
}

bool take_is_descending(Arguments& in) {
  return !in.take("ASC") && in.take("DESC");
}

std::string_view without_at(std::string_view name) {
  return name.substr(name.starts_with('@') ? 1 : 0);
}

}  // namespace holdfast::search
