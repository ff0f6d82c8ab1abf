import "./trust";
import "@mantine/core/styles.layer.css";
import "@mantine/notifications/styles.layer.css";
import "@mantine/spotlight/styles.layer.css";
import "./app.css";
import { createRoot } from "react-dom/client";
import { App } from "./App";
import { beacon } from "./api/beacon";
import { activate, preferred } from "./locales";

await activate(preferred());
createRoot(document.getElementById("root") as HTMLElement).render(<App />);
beacon();
