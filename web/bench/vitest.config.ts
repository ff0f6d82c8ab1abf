import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

export default defineConfig({
  test: {
    root: fileURLToPath(new URL("..", import.meta.url)),
    include: ["bench/*.bench.ts"],
    globalSetup: fileURLToPath(new URL("office.ts", import.meta.url)),
    testTimeout: 600_000,
    hookTimeout: 900_000,
    disableConsoleIntercept: true,
  },
});
