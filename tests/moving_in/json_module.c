// A fake RedisJSON or valkey-json, since Debian and conda-forge package neither. It does not
// evaluate JSON paths. Instead, the test supplies the result that the real module would compute.
//
//   STANDIN.WRITE result command key [argument ...]
//
// stores the text `result`, or deletes the key if that is empty, and replicates the command word
// for word, as the real modules do. The macros NAME and VERSION are those of the module.

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum { kReadAndWrite = 3, kNoKey = 0 };

static int (*find_function)(const char*, void*);
static void* document_type;

static void* function_named(const char* name) {
  void* function = NULL;
  find_function(name, &function);
  return function;
}
#define REDIS(Result, name, ...) ((Result(*)(__VA_ARGS__))function_named("RedisModule_" #name))

static const char* text_of(void* string) {
  return REDIS(const char*, StringPtrLen, void*, size_t*)(string, NULL);
}

// A document is a pointer to its text, so that a write can leave the key and its expiry alone.
static char** new_document(const char* text) {
  char** document = malloc(sizeof *document);
  *document = strdup(text);
  return document;
}

static void* load(void* file, int version) {
  return new_document(text_of(REDIS(void*, LoadString, void*)(file)));
}

static void save(void* file, char** document) {
  REDIS(void, SaveStringBuffer, void*, const char*, size_t)(file, *document, strlen(*document));
}

static void* copy(void* from, void* to, char** document) {
  return new_document(*document);
}

static int write_document(void* context, void** words, int count) {
  REDIS(void, AutoMemory, void*)(context);
  const char* result = text_of(words[1]);
  const char* command = text_of(words[2]);
  void* key = REDIS(void*, OpenKey, void*, void*, int)(context, words[3], kReadAndWrite);
  const int exists = REDIS(int, KeyType, void*)(key) != kNoKey;
  const int sets_root = !strcmp(command, "JSON.SET") && !strcmp(text_of(words[4]), "$");
  char** document = REDIS(char**, ModuleTypeGetValue, void*)(key);
  if (exists ? document == NULL : !sets_root)
    return REDIS(int, ReplyWithError, void*, const char*)(context, "ERR no document");
  if (*result == '\0') {
    REDIS(int, DeleteKey, void*)(key);
  } else if (!exists || (sets_root && !strcmp(NAME, "json"))) {  // Valkey drops the expiry here
    REDIS(int, ModuleTypeSetValue, void*, void*, void*)(key, document_type, new_document(result));
  } else {
    *document = strdup(result);
  }
  REDIS(int, Replicate, void*, const char*, const char*, ...)
  (context, command, "v", words + 3, (size_t)count - 3);
  return REDIS(int, ReplyWithSimpleString, void*, const char*)(context, "OK");
}

static int get_document(void* context, void** words, int count) {
  REDIS(void, AutoMemory, void*)(context);
  char** document = REDIS(char**, ModuleTypeGetValue,
                          void*)(REDIS(void*, OpenKey, void*, void*, int)(context, words[1], 1));
  if (document == NULL) return REDIS(int, ReplyWithNull, void*)(context);
  return REDIS(int, ReplyWithCString, void*, const char*)(context, *document);
}

// Accepts a replicated JSON command without executing it, so that a replica can keep following the
// replication stream.
static int ignore(void* context, void** words, int count) {
  return REDIS(int, ReplyWithSimpleString, void*, const char*)(context, "OK");
}

static void add_command(void* context, const char* name, void* run, const char* flags, int key) {
  REDIS(int, CreateCommand, void*, const char*, void*, const char*, int, int, int)
  (context, name, run, flags, key, key, 1);
}

int RedisModule_OnLoad(void** context) {
  static const char* const kWrites[] = {"json.set", "json.del", "json.clear", "json.numpowby"};
  struct {
    uint64_t version;
    void *load, *save, *rewrite, *usage, *digest, *free, *load_aux, *save_aux;
    int aux_triggers;
    void *free_effort, *unlink, *copy, *defrag;
  } methods = {.version = 3, .load = load, .save = save, .free = free, .copy = copy};
  find_function = context[0];
  REDIS(void, SetModuleAttribs, void*, const char*, int, int)(context, NAME, VERSION, 1);
  document_type = REDIS(void*, CreateDataType, void*, const char*, int, void*)(context, "ReJSON-RL",
                                                                               3, &methods);
  add_command(context, "standin.write", write_document, "write", 3);
  add_command(context, "json.get", get_document, "readonly", 1);
  for (size_t i = 0; i < sizeof kWrites / sizeof *kWrites; ++i)
    add_command(context, kWrites[i], ignore, "write", 1);
  return 0;
}
