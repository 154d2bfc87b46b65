// Loads the page relative to its own address, with or without a trailing slash.

const folder = new URL(location.href);
folder.pathname = folder.pathname.replace(/\/?$/, "/");
// Browsers refuse requests to a URL that contains credentials, such as a proxy login.
Object.assign(folder, { username: "", password: "" });
await import(new URL("app.mjs", folder).href);
