import eslint from "@eslint/js";
import typescript from "typescript-eslint";

const MARKUP = ["innerHTML", "outerHTML", "insertAdjacentHTML", "srcdoc"].map((property) =>
    ({ property, message: "Players' text must stay text. Create elements with page/dom.ts." }));

export default [
    eslint.configs.recommended,
    ...typescript.configs.recommended,
    {
        rules: {
            "curly": "error",
            "eqeqeq": "error",
            "max-len": ["error", 120],
            "no-restricted-properties": ["error", ...MARKUP],
        },
    },
];
