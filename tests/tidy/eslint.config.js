// For the JavaScript and TypeScript files that belong to no package with its own configuration. lint.py applies it.
import eslint from "@eslint/js";
import globals from "globals";
import typescript from "typescript-eslint";

export default [
    eslint.configs.recommended,
    ...typescript.configs.recommended.map((configuration) => ({ ...configuration, files: ["**/*.ts"] })),
    // Browser tests run in Node.js, and pass functions to the page.
    { languageOptions: { globals: { ...globals.node, ...globals.browser } }, rules: { eqeqeq: "error" } },
    // Tests need no types.
    { files: ["tests/**/*.ts"], rules: { "@typescript-eslint/no-explicit-any": "off" } },
];
