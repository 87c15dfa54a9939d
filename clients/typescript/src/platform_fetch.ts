// The default `fetch`. That of Node.js would use HTTP/2, where a timeout ends only one stream, so every retry would use
// the same dead connection.

interface Dispatcher { dispatch(options: object, handler: unknown): boolean }

/** Passes requests to the global dispatcher, which may be the application's proxy. Browsers ignore it. */
const dispatcher: Dispatcher = {
    dispatch: (options, handler) =>
        (Reflect.get(globalThis, Symbol.for("undici.globalDispatcher.2")) as Dispatcher)
            .dispatch({ ...options, allowH2: false }, handler),
};

export const platformFetch: typeof fetch = (url, init) => fetch(url, { ...init, dispatcher } as RequestInit);
