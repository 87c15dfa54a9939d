import eslint from "@eslint/js";
import typescript from "typescript-eslint";

export default [
    { ignores: ["dist"] },
    eslint.configs.recommended,
    ...typescript.configs.recommended,
    {
        rules: {
            "curly": "error",
            "eqeqeq": "error",
            "@typescript-eslint/no-unused-vars": ["error", { ignoreRestSiblings: true, argsIgnorePattern: "^_" }],
        },
    },
];
