import "../trustedTypes";
import "@mantine/core/styles.layer.css";
import "./portal.css";
import { createRoot } from "react-dom/client";
import { api } from "./api";
import { activateLanguage, preferredLanguage } from "./language";
import { Portal } from "./Portal";
import type { PortalInfo } from "./types";

const [about] = await Promise.all([
  api.get("/about").catch((): PortalInfo => ({ company: "", mail: false })),
  activateLanguage(preferredLanguage()),
]);
document.title = about.company || document.title;
if (about.logo) document.querySelector("link[rel=icon]")?.setAttribute("href", about.logo);
createRoot(document.getElementById("root") as HTMLElement).render(<Portal about={about} />);
