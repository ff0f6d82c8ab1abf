import "../trust";
import "@mantine/core/styles.layer.css";
import "./portal.css";
import { createRoot } from "react-dom/client";
import { ask } from "./ask";
import { activate, preferred } from "./language";
import { Portal } from "./Portal";
import type { About } from "./who";

const [about] = await Promise.all([
  ask("GET", "about").catch((): About => ({ company: "", mail: false })),
  activate(preferred()),
]);
createRoot(document.getElementById("root") as HTMLElement).render(<Portal about={about} />);
