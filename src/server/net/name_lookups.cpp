#include "server/net/name_lookups.hpp"

#include <mutex>
#include <thread>
#include <utility>

namespace holdfast::server {

namespace {

std::vector<tcp::endpoint> look_up(const Address& address, ErrorCode& error) {
  asio::io_context unused;
  tcp::resolver resolver(unused);
  std::vector<tcp::endpoint> endpoints;
  for (const auto& entry : resolver.resolve(address.host, std::to_string(address.port),
                                            tcp::resolver::numeric_service, error)) {
    endpoints.push_back(entry.endpoint());
  }
  return endpoints;
}

}  // namespace

// The event loop, to which the threads report. A thread may outlive the loop.
struct NameLookups::Loop {
  std::mutex mutex;
  asio::any_io_executor executor;  // null after shutdown()
};

asio::execution_context::id NameLookups::id;

NameLookups::NameLookups(asio::execution_context& context)
    : service(context), loop_(std::make_shared<Loop>()) {}

NameLookups& NameLookups::of(const asio::any_io_executor& loop) {
  auto& lookups = asio::use_service<NameLookups>(asio::query(loop, asio::execution::context));
  if (!lookups.loop_->executor) lookups.loop_->executor = loop;
  return lookups;
}

void NameLookups::find(const Address& address, Callback callback) {
  const std::uint64_t number = ++last_number_;
  waiting_.emplace(number, std::move(callback));
  const auto report = [this, number](const ErrorCode& error,
                                     const std::vector<tcp::endpoint>& endpoints) {
    waiting_.extract(number).mapped()(error, endpoints);
  };
  ErrorCode is_name;
  const auto ip = asio::ip::make_address(address.host, is_name);
  if (!is_name) {
    asio::post(loop_->executor,
               [report, endpoint = tcp::endpoint(ip, address.port)] { report({}, {endpoint}); });
    return;
  }
  std::thread([loop = loop_, address, report] {
    ErrorCode error;
    auto endpoints = look_up(address, error);
    const std::lock_guard lock(loop->mutex);
    if (!loop->executor) return;
    asio::post(loop->executor,
               [report, error, endpoints = std::move(endpoints)] { report(error, endpoints); });
  }).detach();
}

void NameLookups::shutdown() {
  const std::lock_guard lock(loop_->mutex);
  loop_->executor = nullptr;
  waiting_.clear();
}

}  // namespace holdfast::server
