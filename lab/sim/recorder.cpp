#include "sim/recorder.hpp"

#include <algorithm>
#include <array>

#include "client/replies.hpp"
#include "lincheck/collections.hpp"

namespace holdfast::sim {

namespace {

using lincheck::Kind;
using lincheck::Operation;

std::int64_t nanoseconds(Instant instant) {
  return std::chrono::nanoseconds(instant.time_since_epoch()).count();
}

lincheck::OptionalValue found_in(const resp::Value& value) {
  const auto* bulk = std::get_if<resp::Value::Bulk>(&value.value);
  return bulk == nullptr ? std::nullopt : lincheck::OptionalValue(bulk->bytes);
}

std::optional<lincheck::Output> number_in(const resp::Value& value) {
  const auto* number = std::get_if<std::int64_t>(&value.value);
  return number == nullptr ? std::nullopt : std::optional(lincheck::Output(*number));
}

std::optional<lincheck::Output> element_in(const resp::Value& value) {
  if (value.is_error()) return std::nullopt;
  return lincheck::Output(std::vector{found_in(value)});
}

std::optional<lincheck::Output> elements_in(const resp::Value& value) {
  const auto* array = std::get_if<resp::Value::Array>(&value.value);
  if (array == nullptr) return std::nullopt;
  std::vector<lincheck::OptionalValue> values;
  for (const resp::Value& item : array->items) values.push_back(found_in(item));
  return lincheck::Output(std::move(values));
}

// Returns `nullopt` if the reply does not fit the operation.
std::optional<lincheck::Output> output_of(const Operation& operation, const resp::Value& reply) {
  switch (operation.kind) {
    case Kind::kPut:
    case Kind::kMset:
      if (!std::holds_alternative<resp::Value::Status>(reply.value)) return std::nullopt;
      return lincheck::Output();
    case Kind::kAppend:
    case Kind::kIncr:
    case Kind::kDel:
    case Kind::kPersist:
      return number_in(reply);
    case Kind::kGet:
      return element_in(reply);
    case Kind::kMget:
      return elements_in(reply);
    case Kind::kCollection:
      switch (operation.command->answer) {
        case lincheck::Answer::kNumber:
          return number_in(reply);
        case lincheck::Answer::kElement:
          return element_in(reply);
        case lincheck::Answer::kElements:
          return elements_in(reply);
      }
  }
  return std::nullopt;
}

}  // namespace

Recorder::OperationId Recorder::began(Operation operation) {
  operation.call_ns = nanoseconds(cluster_.now());
  if (operation.expires_ns) {
    const bool outlives_the_run = *operation.expires_ns >= nanoseconds(Instant(kLongLife));
    *operation.expires_ns = operation.call_ns + (outlives_the_run ? *operation.expires_ns : 0);
  }
  records_.push_back({.operation = std::move(operation),
                      .state = State::kOpen,
                      .node = {},
                      .called = cluster_.now()});
  return records_.size() - 1;
}

void Recorder::answered(OperationId id, const resp::Value& reply) {
  Record& record = records_[id];
  auto output = output_of(record.operation, reply);
  if (!output) {
    const std::string* error = error_text(reply);
    throw Monitor::Violation("a reply of the wrong type to " + describe(record.operation) + ": " +
                             (error == nullptr ? "no error" : *error));
  }
  record.operation.output = std::move(*output);
  record.operation.return_ns = nanoseconds(cluster_.now());
  record.state = State::kAnswered;
  ++acknowledged_;
  report(record, "answered");
}

void Recorder::lost(OperationId id) {
  records_[id].state = State::kLost;
  ++unknown_;
  report(records_[id], {});
}

void Recorder::refused(OperationId id, const std::string& why) {
  records_[id].state = State::kRefused;
  ++refused_;
  report(records_[id], why);
}

void Recorder::report(const Record& record, const std::string& outcome) const {
  if (cluster_.observer() == nullptr) return;
  SeenOperation seen;
  seen.client = record.operation.client;
  seen.node = record.node;
  seen.command = describe(record.operation);
  seen.outcome = outcome;
  seen.called = record.called;
  const bool returned = record.state != State::kLost && record.state != State::kOpen;
  if (returned) seen.returned = cluster_.now();
  cluster_.observer()->operation(seen);
}

void Recorder::report_open() const {
  for (const Record& record : records_) {
    if (record.state == State::kOpen) report(record, "under way");
  }
}

lincheck::History Recorder::history() const {
  lincheck::History history;
  for (const Record& record : records_) {
    if (record.state != State::kRefused) history.push_back(record.operation);
  }
  return history;
}

std::map<std::string, Recorder::Appends> Recorder::appends() const {
  std::map<std::string, Appends> appends;
  for (const Record& record : records_) {
    if (record.operation.kind != Kind::kAppend) continue;
    Appends& of_key = appends[record.operation.keys[0]];
    auto& list = record.state == State::kAnswered  ? of_key.acknowledged
                 : record.state == State::kRefused ? of_key.refused
                                                   : of_key.unknown;
    list.push_back(record.operation.values[0]);
  }
  return appends;
}

std::vector<std::string> command_of(const Operation& operation) {
  switch (operation.kind) {
    case Kind::kPut: {
      std::vector<std::string> args{"SET", operation.keys[0], operation.values[0]};
      if (operation.expires_ns) {
        args.insert(args.end(), {"PX", std::to_string(*operation.expires_ns / 1'000'000)});
      }
      return args;
    }
    case Kind::kPersist:
      return {"PERSIST", operation.keys[0]};
    case Kind::kAppend:
      return {"APPEND", operation.keys[0], operation.values[0]};
    case Kind::kGet:
      return {"GET", operation.keys[0]};
    case Kind::kIncr:
      return {"INCRBY", operation.keys[0], std::to_string(operation.delta)};
    case Kind::kDel:
    case Kind::kMget: {
      std::vector<std::string> args{operation.kind == Kind::kDel ? "DEL" : "MGET"};
      args.insert(args.end(), operation.keys.begin(), operation.keys.end());
      return args;
    }
    case Kind::kMset: {
      std::vector<std::string> args{"MSET"};
      for (std::size_t i = 0; i < operation.keys.size(); ++i) {
        args.push_back(operation.keys[i]);
        args.push_back(operation.values[i]);
      }
      return args;
    }
    case Kind::kCollection: {
      std::vector<std::string> args{std::string(operation.command->name)};
      args.insert(args.end(), operation.keys.begin(), operation.keys.end());
      args.insert(args.end(), operation.values.begin(), operation.values.end());
      return args;
    }
  }
  return {};
}

std::vector<std::string> texts_of(const resp::Value& array) {
  std::vector<std::string> texts;
  for (const resp::Value& item : client::items_in(array)) texts.push_back(client::text_in(item));
  return texts;
}

const std::string* error_text(const resp::Value& reply) {
  const auto* error = std::get_if<resp::Value::Error>(&reply.value);
  return error == nullptr ? nullptr : &error->text;
}

bool is_error(std::string_view error, resp::ErrorCode code) {
  return resp::classify_error(error).code == code;
}

bool is_temporary_error(const std::string& error) {
  const resp::ErrorRow& row = resp::cause_of_error(error);
  return row.code == resp::ErrorCode::kOutOfMemory ||
         (row.is_passing() && row.executed == resp::ErrorRow::Executed::kNo &&
          row.code != resp::ErrorCode::kMoved);
}

bool is_version_error(const std::string& error) {
  return resp::cause_of_error(error).code == resp::ErrorCode::kNotInForce;
}

bool is_unknown_error(const std::string& error) {
  return is_error(error, resp::ErrorCode::kUnknownOutcome);
}

}  // namespace holdfast::sim
