import { readFileSync, statSync } from "node:fs";
import { expect, test } from "vitest";

interface Chunk {
  file: string;
  src?: string;
  imports?: string[];
}

const built = (name: string) => new URL(`../dist/${name}`, import.meta.url);
const kibibytes = (file: string) => statSync(built(`${file}.br`)).size / 1024;

type Manifest = Record<string, Chunk>;
const read = (name: string): Manifest => JSON.parse(readFileSync(built(`.vite/${name}.json`), "utf8"));

// needed adds the files that one needs to those that are seen.
const needed = (manifest: Manifest, name: string, seen: Set<string>): Set<string> => {
  const chunk = manifest[name];
  if (!chunk || seen.has(chunk.file)) return seen;
  seen.add(chunk.file);
  for (const other of chunk.imports ?? []) needed(manifest, other, seen);
  return seen;
};

test("customers load at most 150 KiB, and nothing that is for people who work here", () => {
  const portal = read("portal");
  const files = [...needed(portal, "src/portal/locales/en.po", needed(portal, "portal.html", new Set()))];
  const KiB = files.reduce((sum, file) => sum + kibibytes(file), 0);
  console.log(`portal: ${Math.round(KiB)} KiB in ${files.length} files`);
  expect(KiB).toBeGreaterThan(20);
  expect(KiB).toBeLessThan(150);
  expect(
    files.filter((file) => /"\/api\/v1|`\/api\/v1|\/signin\?next/.test(readFileSync(built(file), "utf8"))),
  ).toEqual([]);
});

test("each page loads at most 250 KiB of compressed JavaScript", () => {
  const manifest = read("manifest");
  const first = ["index.html", "src/locales/sk.po"]; // the longest
  const pages = Object.values(manifest).flatMap((chunk) => (chunk.src?.startsWith("src/pages/") ? [chunk.src] : []));
  expect(pages).toContain("src/pages/home/HomePage.tsx");
  const sizes = pages.map((page) => {
    const files = [...first, page].reduce((seen, name) => needed(manifest, name, seen), new Set<string>());
    return { page, KiB: Math.round([...files].reduce((sum, file) => sum + kibibytes(file), 0)) };
  });
  console.table(sizes);
  expect(sizes.filter((s) => s.KiB > 250)).toEqual([]);
});
