import js from "@eslint/js";
import globals from "globals";

// What writes markup, or runs text: the page shows what users wrote.
const MARKUP = ["innerHTML", "outerHTML", "insertAdjacentHTML", "srcdoc"].map((property) =>
  ({ property, message: "users' text must stay text: dom.js makes elements" }));

export default [
  js.configs.recommended,
  {
    files: ["page/*.js"],
    languageOptions: { globals: globals.browser },
    rules: {
      "no-restricted-properties": ["error", ...MARKUP, { object: "document", property: "write" }],
      "no-eval": "error", "no-implied-eval": "error", "no-new-func": "error", "no-var": "error", "prefer-const": "error",
      eqeqeq: "error",
    },
  },
];
