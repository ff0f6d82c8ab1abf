import "./trustedTypes";
import "@mantine/core/styles.layer.css";
import "@mantine/notifications/styles.layer.css";
import "@mantine/spotlight/styles.layer.css";
import "@fontsource-variable/inter/wght.css";
import "./app.css";
import { createRoot } from "react-dom/client";
import { App } from "./App";
import { startRttBeacon } from "./api/beacon";
import { sessionQuery } from "./api/currentUser";
import { queryClient, schemaQuery } from "./api/hooks";
import { activateLanguage, preferredLanguage } from "./locales";

// Every page needs the schema and the session, so fetch them in parallel with the translations and the
// page's code.
queryClient.prefetchQuery(schemaQuery);
queryClient.prefetchQuery(sessionQuery);
await activateLanguage(preferredLanguage());
createRoot(document.getElementById("root") as HTMLElement).render(<App />);
startRttBeacon();
