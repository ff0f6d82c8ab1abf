import { expect, test } from "vitest";
import type { FileProfile } from "../../api/imports";
import type { Entity } from "../../api/types";
import { duplicateColumns, emptySettings, importText, toImportSpec } from "./settings";

test("command-line hints are removed from server messages", () => {
  expect(
    importText('column 2 (Customer): no account has "X"; import it first, or find it by name, such as --map "A=b"'),
  ).toBe('Customer: no account has "X"; import it first, or find it by name');
  expect(importText("a record with this key exists and differs; --mode upsert would update it")).toBe(
    "a record with this key exists and differs",
  );
});

test("columns that map to the same field are joined, unless the field is a number", () => {
  const fields = [
    { name: "name", kind: "text" },
    { name: "employees", kind: "integer" },
  ];
  const entity = { name: "account", fields } as Entity;
  const columns = [
    { header: "Name", paths: ["name"] },
    ...["Form", "Date", "Time", "Staff", "Temps"].map((header) => ({ header, paths: [] })),
  ];
  const setup = {
    ...emptySettings,
    columns: { Form: "name", Date: "created_at", Time: "created_at", Staff: "employees", Temps: "employees" },
  };
  expect(toImportSpec(entity, setup, { columns } as FileProfile).map).toEqual([
    "Staff=employees",
    "Temps=employees",
    "Name+Form=name",
    "Date+Time=created_at",
  ]);
  expect(duplicateColumns(entity, setup, columns)).toEqual(["Temps"]);
});
