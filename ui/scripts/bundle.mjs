// Bundles ui/src in memory.
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));
const outdir = join(root, "dist"); // Nothing is written there.

/** @typedef {Map<string, Uint8Array>} Assets The files by their path below /ui/. */

/**
 * Collects the licences of the packages that have code or fonts in the bundle.
 * @param {string[]} inputs
 */
function licences(inputs) {
  const directories = inputs.flatMap((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []);
  const notices = [...new Set(directories)].sort().map((directory) => {
    const read = (/** @type {string} */ name) => readFileSync(join(root, directory, name), "utf8");
    const { name, version, license } = JSON.parse(read("package.json"));
    const texts = readdirSync(join(root, directory)).filter((file) => /^licen[cs]e/i.test(file));
    return [`${name} ${version} (${license})`, ...texts.sort().map(read)].join("\n\n");
  });
  return notices.join(`\n\n${"-".repeat(80)}\n\n`);
}

/**
 * @param {{ development: boolean }} options
 * @returns {Promise<Assets>}
 */
export async function bundle({ development }) {
  const { build } = await import("esbuild");
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: { app: "src/main.tsx", icon: "src/icon.svg" },
    outdir,
    entryNames: "assets/[name]-[hash]",
    assetNames: "assets/[name]-[hash]",
    loader: { ".woff2": "file", ".svg": "copy" },
    define: { "process.env.NODE_ENV": JSON.stringify(development ? "development" : "production") },
    bundle: true,
    format: "esm",
    target: ["chrome111", "firefox115", "safari16.4"],
    minify: !development,
    sourcemap: development && "inline",
    legalComments: "none",
    metafile: true,
    write: false,
    logLevel: "warning",
  });
  /** @type {Assets} */
  const assets = new Map(outputFiles.map((file) => [relative(outdir, file.path), file.contents]));
  const page = readFileSync(join(root, "src/index.html"), "utf8").replace(
    /\{\{(\w+)(\.\w+)\}\}/g,
    (_, stem, suffix) => {
      const path = [...assets.keys()].find((each) => each.startsWith(`assets/${stem}-`) && each.endsWith(suffix));
      if (!path) throw new Error(`src/index.html names ${stem}${suffix}, which the bundler did not produce`);
      return `/ui/${path}`;
    },
  );
  assets.set("index.html", Buffer.from(page));
  const inputs = Object.values(metafile.outputs).flatMap((output) => Object.keys(output.inputs));
  assets.set("licenses.txt", Buffer.from(licences(inputs)));
  return assets;
}
