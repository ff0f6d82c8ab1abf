import "./trust";
import "@mantine/core/styles.layer.css";
import "@mantine/notifications/styles.layer.css";
import "@mantine/spotlight/styles.layer.css";
import "./app.css";
import { createRoot } from "react-dom/client";
import { App } from "./App";
import { beacon } from "./api/beacon";
import { queries, schemaQuery } from "./api/hooks";
import { sessionQuery } from "./api/who";
import { activate, preferred } from "./locales";

// No page is drawn without these two, so they come while texts and page are loaded.
queries.prefetchQuery(schemaQuery);
queries.prefetchQuery(sessionQuery);
await activate(preferred());
createRoot(document.getElementById("root") as HTMLElement).render(<App />);
beacon();
