import { useQuery } from "@tanstack/react-query";
import { useEntity } from "./hooks";
import { fetchAll } from "./users";

// useTemplateList returns all translations of all templates, without their text.
export function useTemplateList() {
  return useQuery({
    queryKey: ["list", "message_template", "translations"],
    queryFn: ({ signal }) => fetchAll("message_template", { fields: "name,language,entity", sort: "name" }, signal),
    enabled: useEntity("message_template") !== undefined,
  });
}
