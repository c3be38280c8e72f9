// The navigation around every page.
import {
  ActionIcon,
  Burger,
  Drawer,
  Kbd,
  TextInput,
  Tooltip,
  useComputedColorScheme,
  useMantineColorScheme,
} from "@mantine/core";
import { useHotkeys, useMediaQuery } from "@mantine/hooks";
import {
  Activity,
  Boxes,
  CalendarClock,
  Database,
  Gauge,
  LayoutDashboard,
  ListChecks,
  LogOut,
  Moon,
  Network,
  Rocket,
  Rss,
  Search,
  SquareTerminal,
  Sun,
  Webhook,
} from "lucide-react";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { Link, NavLink, useLocation, useNavigate } from "react-router";
import { isOnlyLabel } from "../api/invocations.ts";
import { useServices, useVersion } from "../api/registry.ts";
import { ROOT } from "../api/root.ts";
import { hasRole, signOut, useSeesCluster, useSession } from "../api/session.ts";
import { destinationOf, links } from "../model/links.ts";
import { Toasts } from "./actions.tsx";

const SECTIONS = [
  {
    title: "Observe",
    pages: [
      ["/", "Overview", LayoutDashboard],
      ["/invocations", "Invocations", Activity],
      ["/state", "State", Database],
      ["/sql", "SQL", SquareTerminal],
    ],
  },
  {
    title: "Operate",
    pages: [
      ["/services", "Services", Boxes],
      ["/deployments", "Deployments", Rocket],
      ["/flow", "Flow control", Gauge],
      ["/schedules", "Schedules", CalendarClock],
      ["/subscriptions", "Subscriptions", Rss],
      ["/hooks", "Hooks", Webhook],
      ["/jobs", "Bulk jobs", ListChecks],
      ["/cluster", "Cluster", Network],
    ],
  },
] as const;

export function Brand() {
  return (
    <span className="brand">
      <svg viewBox="0 0 32 32" width="26" height="26" aria-hidden>
        <rect width="32" height="32" rx="8" fill="#0f766e" />
        <path d="M8 10h9M12 16h12M8 22h6M19 22h5" stroke="#fff" strokeWidth="3.2" strokeLinecap="round" />
      </svg>
      Perdure
    </span>
  );
}

function GoTo() {
  const navigate = useNavigate();
  const services = useServices();
  const input = useRef<HTMLInputElement>(null);
  const [text, setText] = useState("");
  useHotkeys([
    ["/", () => input.current?.focus()],
    ["mod+K", () => input.current?.focus()],
  ]);
  async function go() {
    const typed = text.trim();
    setText("");
    if (!typed) return;
    const destination = destinationOf(typed, services.data ?? []);
    // If the lookup fails, the list of the key's invocations shows the error.
    const isLabel = destination === links.invocations({ key: typed }) && (await isOnlyLabel(typed).catch(() => false));
    navigate(isLabel ? links.invocations({ label: typed }) : destination);
  }
  return (
    <form
      role="search"
      aria-label="Everywhere"
      onSubmit={(event) => {
        event.preventDefault();
        void go();
      }}
    >
      <TextInput
        ref={input}
        size="xs"
        aria-label="Go to an id, a service, a key or a label"
        placeholder="Id, key or label"
        autoComplete="off"
        spellCheck={false}
        leftSection={<Search size={14} />}
        rightSection={<Kbd size="xs">/</Kbd>}
        value={text}
        onChange={(event) => setText(event.currentTarget.value)}
      />
    </form>
  );
}

function Footer() {
  const session = useSession();
  const version = useVersion();
  // Suppressing transitions would need a style element.
  const { setColorScheme } = useMantineColorScheme({ keepTransitions: true });
  const other = useComputedColorScheme("light", { getInitialValueInEffect: false }) === "light" ? "dark" : "light";
  return (
    <div className="sidebar-foot">
      <div>
        {session.tokens && (
          <div className="user">
            {session.name}
            {hasRole(session, "operate") || hasRole(session, "deploy") ? "" : " (read only)"}
          </div>
        )}
        {version.data && `Version ${version.data.version} · `}
        <a href={`${ROOT}/ui/licenses.txt`}>Licences</a>
      </div>
      <Tooltip label={`Use the ${other} theme`}>
        <ActionIcon
          variant="subtle"
          color="gray"
          aria-label={`Use the ${other} theme`}
          onClick={() => setColorScheme(other)}
        >
          {other === "dark" ? <Moon size={16} /> : <Sun size={16} />}
        </ActionIcon>
      </Tooltip>
      {session.tokens && (
        <Tooltip label="Sign out">
          <ActionIcon variant="subtle" color="gray" aria-label="Sign out" onClick={signOut}>
            <LogOut size={16} />
          </ActionIcon>
        </Tooltip>
      )}
    </div>
  );
}

function Navigation() {
  const seesCluster = useSeesCluster();
  return (
    <div className="navigation">
      <GoTo />
      <nav aria-label="Pages">
        {SECTIONS.map(({ title, pages }) => (
          <div key={title}>
            <div className="nav-title">{title}</div>
            {pages.map(
              ([to, label, Icon]) =>
                (seesCluster || to !== "/cluster") && (
                  <NavLink key={to} to={to} end={to === "/"}>
                    <Icon size={16} />
                    {label}
                  </NavLink>
                ),
            )}
          </div>
        ))}
      </nav>
      <Footer />
    </div>
  );
}

export function Shell({ children }: { children: ReactNode }) {
  const isNarrow = useMediaQuery("(max-width: 860px)", false, { getInitialValueInEffect: false });
  const location = useLocation();
  const [isMenuOpen, setMenuOpen] = useState(false);
  const main = useRef<HTMLElement>(null);
  const shownPath = useRef(location.pathname);
  useEffect(() => {
    setMenuOpen(false);
    if (shownPath.current === location.pathname) return;
    shownPath.current = location.pathname;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [location]);
  return (
    <div className="shell">
      <header className="sidebar">
        <a
          className="skip"
          href="#main"
          onClick={(event) => {
            event.preventDefault();
            main.current?.focus();
          }}
        >
          Skip to content
        </a>
        <Link to="/">
          <Brand />
        </Link>
        {isNarrow ? (
          <Burger size="sm" aria-label="Menu" opened={false} onClick={() => setMenuOpen(true)} />
        ) : (
          <Navigation />
        )}
      </header>
      {isNarrow && (
        <Drawer opened={isMenuOpen} onClose={() => setMenuOpen(false)} title="Menu" size={280} position="right">
          <Navigation />
        </Drawer>
      )}
      <main id="main" ref={main} tabIndex={-1}>
        {children}
      </main>
      <Toasts />
    </div>
  );
}
