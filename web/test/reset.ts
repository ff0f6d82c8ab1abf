// The unit tests share a worker, because importing the libraries for each file takes far longer than the tests.
// This runs before each file, and gives it fresh copies of the app's modules and the default language.
import { i18n } from "@lingui/core";
import { vi } from "vitest";

vi.resetModules();
vi.unstubAllGlobals();
i18n.loadAndActivate({ locale: "en", messages: {} });
