#pragma once

// The math functions of libc.cpp that Holdfast's own Lua library functions also call.

namespace holdfast::script {

extern "C" {
double holdfast_script_atan2(double y, double x);
double holdfast_script_fmod(double x, double y);
double holdfast_script_pow(double x, double y);
}

}  // namespace holdfast::script
