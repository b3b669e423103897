import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import globals from "globals";
import typescript from "typescript-eslint";

const markupSinks = ["innerHTML", "outerHTML", "insertAdjacentHTML"];

export default defineConfig(
  js.configs.recommended,
  { rules: { "max-len": ["error", 120], eqeqeq: "error", "prefer-const": "error" } },
  {
    ignores: ["eslint.config.js"],
    extends: [typescript.configs.base],
    languageOptions: { globals: globals.browser, parserOptions: { projectService: true } },
    rules: {
      "@typescript-eslint/await-thenable": "error",
      "@typescript-eslint/no-floating-promises": "error",
      "no-restricted-properties": ["error", ...markupSinks.map((property) => ({ property, message: "Use el()." }))],
    },
  },
  { files: ["*.d.ts"], extends: [typescript.configs.recommended] },
);
