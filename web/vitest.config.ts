import { defineConfig } from "vitest/config";
import { gazetteer } from "./vite.config.ts";

const withoutBrowser = ["test/size.test.ts", "test/texts.test.ts"];

export default defineConfig({
  test: {
    maxWorkers: 3, // they wait for the cluster and the browser most of the time
    tags: [{ name: "smoke", description: "The browser flows that CI runs." }],
    projects: [
      { plugins: [gazetteer], test: { name: "unit", include: ["src/**/*.test.ts", ...withoutBrowser] } },
      {
        test: {
          name: "browser",
          include: ["test/**/*.test.ts"],
          exclude: withoutBrowser,
          globalSetup: "test/setup.ts",
          expect: { poll: { timeout: 30_000 } },
          testTimeout: 240_000,
          hookTimeout: 60_000,
        },
      },
    ],
  },
});
