import { i18n } from "@lingui/core";
import { Combobox, TextInput, useCombobox } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { get } from "../../api/client";
import type { Api } from "../../api/types";

export type Product = Api["Titled"];

interface Props {
  label: string;
  text: string;
  cell: string;
  error?: string;
  onText: (text: string) => void;
  onChoose: (product: Product) => void;
}

export const findProducts = async (q: string, signal?: AbortSignal): Promise<Product[]> =>
  (await get("search", { q, entity: "product", limit: 8 }, signal)).items;

// ProductCell finds a product by name or code. A text that names none is the description of the line.
export function ProductCell({ label, text, cell, error, onText, onChoose }: Props) {
  const box = useCombobox({ onDropdownClose: () => box.resetSelectedOption() });
  const [query] = useDebouncedValue(text.trim(), 100);
  const found = useQuery({
    queryKey: ["list", "product", "find", query],
    queryFn: ({ signal }) => findProducts(query, signal),
    enabled: box.dropdownOpened && query !== "",
    placeholderData: keepPreviousData,
  });
  const options = query ? (found.data ?? []) : [];
  const choose = (product: Product) => {
    onChoose(product);
    box.closeDropdown();
  };
  return (
    <Combobox
      store={box}
      onOptionSubmit={(id) => {
        const product = options.find((o) => o.id === id);
        if (product) choose(product);
      }}
    >
      <Combobox.Target>
        <TextInput
          size="xs"
          aria-label={label}
          data-cell={cell}
          autoComplete="off"
          placeholder={i18n.t("Name or number of a product")}
          value={text}
          error={error}
          onChange={(e) => {
            onText(e.currentTarget.value);
            box.openDropdown();
          }}
          onBlur={() => box.closeDropdown()}
          onKeyDown={async (e) => {
            if (e.key !== "Enter" || e.ctrlKey || e.metaKey || !box.dropdownOpened || box.getSelectedOptionIndex() >= 0)
              return;
            e.preventDefault(); // who types a number and Enter need not wait for the list
            const [first] = await findProducts(e.currentTarget.value.trim() || "-").catch(() => []);
            if (first) choose(first);
            else box.closeDropdown();
          }}
        />
      </Combobox.Target>
      <Combobox.Dropdown hidden={options.length === 0}>
        <Combobox.Options aria-label={i18n.t("Products")}>
          {options.map((o) => (
            <Combobox.Option key={o.id} value={o.id}>
              {o.title}
            </Combobox.Option>
          ))}
        </Combobox.Options>
      </Combobox.Dropdown>
    </Combobox>
  );
}
