import "@mantine/core/styles.css";
import "uplot/dist/uPlot.min.css";
import "./styles/theme.css";
import "./styles/shell.css";
import "./styles/parts.css";
import "./styles/pages.css";
import "./styles/invocation.css";
import { createTheme, MantineProvider } from "@mantine/core";
import { QueryClientProvider } from "@tanstack/react-query";
import { createRoot } from "react-dom/client";
import { BrowserRouter } from "react-router";
import { queryClient } from "./api/http.ts";
import { returnFromIssuer } from "./api/oidc.ts";
import { ROOT } from "./api/root.ts";
import { App } from "./App.tsx";

// The content security policy forbids style elements. Mantine would add them for its variables, which
// are in theme.css instead, and for locking the scroll position behind a dialog.
const overlay = {
  lockScroll: false,
  closeButtonProps: { "aria-label": "Close" },
  overlayProps: { backgroundOpacity: 0.45 },
};
const theme = createTheme({
  primaryColor: "teal",
  cursorType: "pointer",
  respectReducedMotion: true,
  components: { Modal: { defaultProps: overlay }, Drawer: { defaultProps: overlay } },
});

// The browser would resolve the icon's relative path again at each navigation.
for (const icon of document.querySelectorAll<HTMLLinkElement>("link[rel=icon]")) icon.setAttribute("href", icon.href);

await returnFromIssuer();

createRoot(document.getElementById("root")!).render(
  <MantineProvider theme={theme} withCssVariables={false} withGlobalClasses={false} defaultColorScheme="auto">
    <QueryClientProvider client={queryClient}>
      {/* Without transitions, a second change of a filter always builds on the first. */}
      <BrowserRouter basename={`${ROOT}/ui`} useTransitions={false}>
        <App />
      </BrowserRouter>
    </QueryClientProvider>
  </MantineProvider>,
);
