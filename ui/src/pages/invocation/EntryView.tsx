import { loadEntry } from "../../api/journal.ts";
import { useLive } from "../../api/live.ts";
import { Loaded } from "../../components/layout.tsx";
import { CodeBlock, FailureView, Payload } from "../../components/Payload.tsx";
import { clip, plural } from "../../model/format.ts";
import { type Invocation, journalKey } from "../../model/invocation.ts";

/** Loads one journal entry, and shows what it carries. */
export function EntryView({ invocation, index, label }: { invocation: Invocation; index: number; label: string }) {
  const entry = useLive(
    ["entry", journalKey(invocation), index],
    (signal) => loadEntry(invocation.id, index, signal),
    { every: false },
  );
  return (
    <Loaded query={entry}>
      {(content) =>
        content === null ? (
          <p className="muted">The journal has been deleted.</p>
        ) : (
          <div className="stack tight">
            {content.failure && (
              <FailureView failure={{ message: `[${content.failure.code}] ${content.failure.message}` }} />
            )}
            {content.bytes ? (
              <Payload bytes={content.bytes} label={label} />
            ) : (
              !content.failure && <p className="muted">No value</p>
            )}
            {content.headers.length > 0 && (
              <details>
                <summary>{plural(content.headers.length, "header")}</summary>
                <CodeBlock
                  label="the headers"
                  code={clip(content.headers.map(({ name, value }) => `${name}: ${value}`).join("\n"), 20_000)}
                />
              </details>
            )}
          </div>
        )
      }
    </Loaded>
  );
}
