#pragma once

#include "tools/common/values.hpp"

namespace holdfast::cli {

using tools::BadValue;
using tools::BareTime;
using tools::in_lower_case;
using tools::read_choice;
using tools::read_number;
using tools::read_size;
using tools::read_switch;
using tools::read_time;
using tools::Remarks;
using tools::shown;
using tools::size_as_text;
using tools::time_as_text;

}  // namespace holdfast::cli
