// Loads the page from the folder that its address names, with or without a slash at the end.

const folder = new URL(location.href);
folder.pathname = folder.pathname.replace(/\/?$/, "/");
await import(new URL("app.mjs", folder).href);
