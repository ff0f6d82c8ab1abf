import { defineConfig } from "vitest/config";
import { gazetteer, phoneFormats } from "./vite.config.ts";

const nonBrowserTests = ["test/errors.test.ts", "test/size.test.ts", "test/texts.test.ts"];

export default defineConfig({
  test: {
    maxWorkers: 3, // workers mostly wait for the cluster and the browser
    tags: [{ name: "smoke", description: "The browser flows that CI runs." }],
    projects: [
      { plugins: [gazetteer, phoneFormats], test: { name: "unit", include: ["src/**/*.test.ts", ...nonBrowserTests] } },
      {
        test: {
          name: "browser",
          include: ["test/**/*.test.ts"],
          exclude: nonBrowserTests,
          globalSetup: "test/setup.ts",
          expect: { poll: { timeout: 30_000 } },
          testTimeout: 240_000,
          hookTimeout: 60_000,
        },
      },
    ],
  },
});
