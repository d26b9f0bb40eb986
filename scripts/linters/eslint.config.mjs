import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  { rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error" } },
  { ignores: ["lab/**", "src/**"], languageOptions: { globals: globals.node } },
  // The scripts of a page share one scope. They declare shared names in `global` and `exported` comments.
  { files: ["lab/**/*.js", "src/**/*.js"], languageOptions: { sourceType: "script", globals: globals.browser } },
  // These tests run in Node.js, but contain functions that the browser executes, so allow its globals too.
  { files: ["tests/pages/*.mjs"], languageOptions: { globals: globals.browser } },
  // ESLint skips a script without a file ending unless a pattern names it.
  { files: ["**/!(*.*)"] },
];
