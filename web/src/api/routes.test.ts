import { expectTypeOf, test } from "vitest";
import type { Result } from "./routes";
import type { Api, Item, Page } from "./types";

// tsc checks these as part of the build.
test("the type of a response follows from the method and the path", () => {
  expectTypeOf<Result<"GET", "jobs">>().toEqualTypeOf<Api["JobItems"]>();
  expectTypeOf<Result<"GET", `jobs/${number}`>>().toEqualTypeOf<Api["Job"]>();
  expectTypeOf<Result<"GET", `jobs/${string}/cells`>>().toEqualTypeOf<Api["InvalidRows"]>();
  expectTypeOf<Result<"DELETE", `jobs/${number}`>>().toEqualTypeOf<undefined>();
  expectTypeOf<Result<"GET", string>>().toEqualTypeOf<Page>();
  expectTypeOf<Result<"GET", `${string}/${string}`>>().toEqualTypeOf<Item>();
  expectTypeOf<Result<"GET", "session", "/portal/api/v1/">>().toEqualTypeOf<Api["PortalCustomer"]>();
  expectTypeOf<Result<"GET", `jobs/${string}/nothing`>>().toBeUnknown();
  expectTypeOf<Page["items"]>().toEqualTypeOf<Item[]>();
});
