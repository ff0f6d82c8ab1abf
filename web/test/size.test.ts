import { readFileSync, statSync } from "node:fs";
import { expect, test } from "vitest";

interface Chunk {
  file: string;
  src?: string;
  imports?: string[];
}

const distUrl = (name: string) => new URL(`../dist/${name}`, import.meta.url);
const compressedKiB = (file: string) => statSync(distUrl(`${file}.br`)).size / 1024;

type Manifest = Record<string, Chunk>;
const readManifest = (name: string): Manifest => JSON.parse(readFileSync(distUrl(`.vite/${name}.json`), "utf8"));

// collectFiles adds a chunk's file and its transitive imports to seen.
const collectFiles = (manifest: Manifest, name: string, seen: Set<string>): Set<string> => {
  const chunk = manifest[name];
  if (!chunk) throw new Error(`the manifest has no chunk ${name}`);
  if (seen.has(chunk.file)) return seen;
  seen.add(chunk.file);
  for (const importedChunk of chunk.imports ?? []) collectFiles(manifest, importedChunk, seen);
  return seen;
};

test("the portal loads at most 150 KiB and none of the staff app's code", () => {
  const portal = readManifest("portal");
  const files = [...collectFiles(portal, "src/portal/locales/en.po", collectFiles(portal, "portal.html", new Set()))];
  const KiB = files.reduce((sum, file) => sum + compressedKiB(file), 0);
  console.log(`portal: ${Math.round(KiB)} KiB in ${files.length} files`);
  expect(KiB).toBeGreaterThan(20);
  expect(KiB).toBeLessThan(150);
  expect(
    files.filter((file) => /"\/api\/v1|`\/api\/v1|\/signin\?next/.test(readFileSync(distUrl(file), "utf8"))),
  ).toEqual([]);
});

test("each page loads at most 250 KiB of compressed JavaScript", () => {
  const manifest = readManifest("manifest");
  const html = readFileSync(distUrl("index.html"), "utf8");
  const scripts = Object.entries(manifest).filter(([, { file }]) => file.endsWith(".js") && html.includes(file));
  expect(scripts).not.toEqual([]);
  const initialChunks = [...scripts.map(([name]) => name), "../internal/i18n/app/sk.po"]; // Slovak is the largest message catalog
  const pages = Object.values(manifest).flatMap((chunk) => (chunk.src?.startsWith("src/pages/") ? [chunk.src] : []));
  expect(pages).toContain("src/pages/home/HomePage.tsx");
  const sizes = pages.map((page) => {
    const files = [...initialChunks, page].reduce(
      (seen, name) => collectFiles(manifest, name, seen),
      new Set<string>(),
    );
    return { page, KiB: Math.ceil([...files].reduce((sum, file) => sum + compressedKiB(file), 0)) };
  });
  console.table(sizes.toSorted((a, b) => b.KiB - a.KiB).slice(0, 5));
  expect(sizes.filter((s) => s.KiB > 250)).toEqual([]);
});
