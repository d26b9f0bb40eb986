#include "cli/bucket_options.hpp"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <array>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast::cli {
namespace {

// Each flag overrides an environment variable that tools::bucket::Settings reads.
struct BucketFlag {
  const char* name;
  const char* variable;
  const char* type;
  const char* help;
};

constexpr auto kBucketFlags = std::to_array<BucketFlag>({
    {"--s3-endpoint", "AWS_ENDPOINT_URL_S3", "URL",
     "A server of your own, in place of S3 in AWS_REGION.\nThe default is AWS_ENDPOINT_URL"},
    {"--s3-ca-file", "AWS_CA_BUNDLE", "FILE",
     "Certificates of the authorities by which that server\nis checked. The default is "
     "AWS_CA_BUNDLE"},
    {"--s3-addressing", "HOLDFAST_S3_ADDRESSING", "STYLE",
     "path, or virtual for the bucket in the host name.\nThe default is path for a server of your "
     "own"},
    {"--s3-sse", "HOLDFAST_S3_SSE", "KIND",
     "How the server encrypts new objects: AES256, aws:kms\nor aws:kms:dsse. The default is that "
     "of the bucket"},
    {"--s3-sse-kms-key-id", "HOLDFAST_S3_SSE_KMS_KEY_ID", "ID", "The key in KMS for new objects"},
    {"--s3-sse-c-key-file", "HOLDFAST_S3_SSE_C_KEY_FILE", "FILE",
     "Your own key, with which the server encrypts: 32\nbytes, or these in base64. Readers need "
     "it, too"},
});

tools::Variables bucket_variables(const CLI::App& command) {
  tools::Variables variables;
  for (char** next = environ; *next != nullptr; ++next) {
    const std::string_view entry = *next;
    const std::string_view name = entry.substr(0, entry.find('='));
    if (name != entry && (name.starts_with("AWS_") || name.starts_with("HOLDFAST_S3_") ||
                          name.starts_with("HOLDFAST_TEST_") || name == "HOME"))
      variables.emplace(name, entry.substr(name.size() + 1));
  }
  for (const BucketFlag& flag : kBucketFlags) {
    if (command.count(flag.name) == 0) continue;
    variables[flag.variable] = command.get_option(flag.name)->as<std::string>();
  }
  return variables;
}

}  // namespace

// The options reject an empty value, which may come from an unset shell variable. Falling back to a
// default could send the data to the wrong server.
void add_bucket_options(CLI::App& command) {
  const auto refuse_empty = [](const std::string& text) {
    return std::string(text.empty() ? "the value is empty" : "");
  };
  for (const BucketFlag& flag : kBucketFlags) {
    command.add_option(flag.name)
        ->description(flag.help)
        ->type_name(flag.type)
        ->check(refuse_empty)
        ->group("For s3://BUCKET/PATH, beside the usual AWS_… variables and files");
  }
}

Tool with_buckets(const CLI::App& command, Tool tool) {
  return [&command, tool = std::move(tool)](tools::Environment& environment) {
    environment.variables = bucket_variables(command);
    return tool(environment);
  };
}

}  // namespace holdfast::cli
