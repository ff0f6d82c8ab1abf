import { i18n } from "@lingui/core";
import { Combobox, Text, TextInput, useCombobox } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useRef } from "react";
import { api, fetchPage } from "../../api/client";
import { useEntity } from "../../api/hooks";
import type { Api } from "../../api/types";
import { fieldsNamed } from "../../ui/labels";
import { textOf } from "../../ui/Value";
import { fetchProducts } from "./products";
import type { RunLookup } from "./useLookups";

export type Product = Api["RecordRef"];

interface Props {
  label: string;
  text: string;
  cell: string;
  error?: string;
  onText: (text: string) => void;
  onChoose: (product: Product) => void;
  onCode: (product: Product, text: string) => void; // the user has left the cell, and its text is the product's code
  runLookup: RunLookup;
}

const maxOptions = 8;

const findProducts = async (q: string, signal?: AbortSignal): Promise<Product[]> =>
  (await api.get("/search", { query: { q, entity: "product", limit: maxOptions + 1 }, signal })).items;

// findOptions returns the matching products with their codes and list prices.
async function findOptions(q: string, signal: AbortSignal) {
  const found = await findProducts(q, signal);
  if (found.length === 0) return [];
  const filter = `id in ${JSON.stringify(found.map((product) => product.id))}`;
  const { items } = await fetchPage("product", { filter }, signal);
  return found.map((product) => ({ product, item: items.find((item) => item.id === product.id) }));
}

// ProductCell is the input in which the user searches for a line's product by name or code. If the user
// selects no product, a text that is not a code becomes the line's description.
export function ProductCell({ label, text, cell, error, onText, onChoose, onCode, runLookup }: Props) {
  const combobox = useCombobox({ onDropdownClose: () => combobox.resetSelectedOption() });
  const [query] = useDebouncedValue(text.trim(), 100);
  const products = useQuery({
    queryKey: ["list", "product", "find", query],
    queryFn: ({ signal }) => findOptions(query, signal),
    enabled: combobox.dropdownOpened && query !== "",
    placeholderData: keepPreviousData,
  });
  const options = query ? (products.data ?? []) : [];
  const entity = useEntity("product");
  const details = entity ? fieldsNamed(entity, ["code", "unit_price"]) : [];
  const edited = useRef(false); // since the last choice
  const findByCode = async (code: string): Promise<Product | undefined> => {
    const items = await fetchProducts(entity, ["code"], [code]);
    const item = items.find((p) => p.code === code) ?? items[0];
    return item && { id: item.id, title: String(item.name) };
  };
  const matchCode = () => {
    if (!edited.current) return;
    edited.current = false;
    runLookup(async () => {
      const product = await findByCode(text.trim());
      if (product) onCode(product, text);
    });
  };
  const choose = (product: Product) => {
    edited.current = false;
    onChoose(product);
    combobox.closeDropdown();
  };
  return (
    <Combobox
      store={combobox}
      onOptionSubmit={(id) => {
        const product = options.find((o) => o.product.id === id)?.product;
        if (product) choose(product);
      }}
    >
      <Combobox.Target>
        <TextInput
          size="xs"
          aria-label={label}
          data-cell={cell}
          autoComplete="off"
          placeholder={i18n.t("Product name or code")}
          value={text}
          error={error}
          onChange={(e) => {
            edited.current = true;
            onText(e.currentTarget.value);
            combobox.openDropdown();
          }}
          onBlur={() => {
            combobox.closeDropdown();
            matchCode();
          }}
          onKeyDown={(e) => {
            if (e.key !== "Enter") return;
            if (e.ctrlKey || e.metaKey) return matchCode(); // the form is about to be saved
            if (!combobox.dropdownOpened || combobox.getSelectedOptionIndex() >= 0) return;
            e.preventDefault(); // a code followed by Enter selects the product without waiting for the list
            const input = e.currentTarget;
            const typed = input.value.trim();
            runLookup(async () => {
              const [byCode, found] = await Promise.all([
                findByCode(typed),
                findProducts(typed || "-").catch(() => []),
              ]);
              if (!input.isConnected || input.value.trim() !== typed) return;
              const product = byCode ?? found[0]; // the search can rank a longer code or a name above the exact code
              if (product) choose(product);
              else combobox.closeDropdown();
            });
          }}
        />
      </Combobox.Target>
      <Combobox.Dropdown hidden={options.length === 0}>
        <Combobox.Options aria-label={i18n.t("Products")}>
          {options.slice(0, maxOptions).map(({ product, item }) => (
            <Combobox.Option key={product.id} value={product.id}>
              {product.title}{" "}
              <Text span size="xs" opacity={0.8}>
                {details
                  .map((f) => textOf(f, item?.[f.name]))
                  .filter(Boolean)
                  .join(" · ")}
              </Text>
            </Combobox.Option>
          ))}
        </Combobox.Options>
        {options.length > maxOptions && (
          <Combobox.Footer fz="xs" c="dimmed">
            {i18n.t("There are more matches. Type to narrow the list.")}
          </Combobox.Footer>
        )}
      </Combobox.Dropdown>
    </Combobox>
  );
}
