import { Button } from "@mantine/core";
import { Compass } from "lucide-react";
import { Link, Route, Routes, useLocation } from "react-router";
import { useLive } from "./api/live.ts";
import { loadSession, SessionContext } from "./api/session.ts";
import { CrashGuard } from "./components/CrashGuard.tsx";
import { Empty, Loaded, Page } from "./components/layout.tsx";
import { Shell } from "./components/Shell.tsx";
import { ClusterPage } from "./pages/Cluster.tsx";
import { DeploymentsPage } from "./pages/deployments/Deployments.tsx";
import { FlowPage } from "./pages/flow/Flow.tsx";
import { HooksPage } from "./pages/Hooks.tsx";
import { InvocationPage } from "./pages/invocation/Invocation.tsx";
import { InvocationsPage } from "./pages/invocations/Invocations.tsx";
import { JobsPage } from "./pages/Jobs.tsx";
import { OverviewPage } from "./pages/overview/Overview.tsx";
import { SchedulesPage } from "./pages/schedules/Schedules.tsx";
import { ServicesPage } from "./pages/services/Services.tsx";
import { SignIn } from "./pages/SignIn.tsx";
import { SqlPage } from "./pages/sql/Sql.tsx";
import { StatePage } from "./pages/state/State.tsx";
import { SubscriptionsPage } from "./pages/subscriptions/Subscriptions.tsx";

function NotFound() {
  return (
    <Page title="Not found">
      <Empty
        icon={Compass}
        title="The console has no such page"
        action={
          <Button component={Link} to="/">
            Go to the overview
          </Button>
        }
      />
    </Page>
  );
}

export function App() {
  const session = useLive(["session"], loadSession, { every: (known) => known === undefined && 3000 });
  const { pathname } = useLocation();
  if (session.data === undefined)
    return (
      <main className="centered">
        <Loaded query={session}>{() => null}</Loaded>
      </main>
    );
  if (session.data === null) return <SignIn />;
  return (
    <SessionContext value={session.data}>
      <Shell>
        <CrashGuard key={pathname}>
          <Routes>
            <Route path="/" element={<OverviewPage />} />
            <Route path="/invocations" element={<InvocationsPage />} />
            <Route path="/invocations/:id" element={<InvocationPage />} />
            <Route path="/jobs" element={<JobsPage />} />
            <Route path="/flow" element={<FlowPage />} />
            <Route path="/schedules" element={<SchedulesPage />} />
            <Route path="/subscriptions" element={<SubscriptionsPage />} />
            <Route path="/hooks" element={<HooksPage />} />
            <Route path="/services" element={<ServicesPage />} />
            <Route path="/deployments" element={<DeploymentsPage />} />
            <Route path="/state" element={<StatePage />} />
            <Route path="/sql" element={<SqlPage />} />
            <Route path="/cluster" element={<ClusterPage />} />
            <Route path="*" element={<NotFound />} />
          </Routes>
        </CrashGuard>
      </Shell>
    </SessionContext>
  );
}
