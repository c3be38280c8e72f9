/** The path under which a proxy serves the admin port, such as "/perdure"; empty without one. */
export const ROOT = new URL("../..", import.meta.url).pathname.slice(0, -1);
