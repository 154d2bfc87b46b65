// Loads the page from the folder that its address names, with or without a slash at the end.

const folder = new URL(location.href);
folder.pathname = folder.pathname.replace(/\/?$/, "/");
// A browser refuses requests to an address with the login of a proxy.
Object.assign(folder, { username: "", password: "" });
await import(new URL("app.mjs", folder).href);
