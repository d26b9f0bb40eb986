#pragma once

#include <cstdint>
#include <mutex>
#include <string_view>

#include "script/arena.hpp"
#include "script/run.hpp"

namespace holdfast::script {

// Where the stack of each image has its values.
enum StackIndex : int {
  kGlobals = 1,  // the table behind the read-only view that scripts see as _G
  kLoaded,       // the compiled script, the table of a library's functions, or one of them
};

// Returns the image of an interpreter with all libraries and no script. It is made once.
const Arena::Image& empty_interpreter(Rules rules);

// The interpreter of this process in the state of an image, for one run. While an object of this
// class exists, other threads that construct one wait.
class Interpreter {
 public:
  Interpreter(const Arena::Image& image, Rules rules, Run& run, const Limits& limits,
              const Arena::Excerpt* excerpt = nullptr);
  ~Interpreter();
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;

  lua_State* lua() const { return arena_.lua; }
  // Collects garbage and returns the image of the present state.
  Arena::Image save();
  // The same as an excerpt of the image with which this object has begun, or which it has saved.
  Arena::Excerpt save_excerpt(const Arena::Image& base);
  // Calls the function below `args` arguments on the stack. On an error, returns false and leaves
  // the error's text in run.text and its place in run.place.
  bool call(int args, int results);
  // Lets the result of a run be read if the script has used up its memory. With the older rules,
  // reading the result takes no steps either.
  void lift_limits();

 private:
  std::unique_lock<std::mutex> lock_;
  Arena& arena_;
};

// While a library is loaded, it finds nothing but a small `redis` among its globals.
void begin_loading(lua_State* lua);
void end_loading(lua_State* lua);

// Compiles source text and pushes the function. On an error, pushes the message and returns false.
// `name` is the chunk's name, as for luaL_loadbuffer().
bool load_source(lua_State* lua, std::string_view source, const char* name);

}  // namespace holdfast::script
