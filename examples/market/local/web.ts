// The web server: the page's files, the game server of each region, and the switches of the network.
import { readFile } from "node:fs/promises";
import { createServer, type Server, type ServerResponse } from "node:http";
import { extname } from "node:path";
import { Rejection } from "../server/errors.js";
import type { Game } from "../server/game.js";
import { serveJson } from "../server/http.js";
import type { Cluster } from "./cluster.js";

const ROOT = new URL("../../", import.meta.url);
const TYPES: Record<string, string> = { ".html": "text/html", ".css": "text/css", ".js": "text/javascript" };
/** The URL paths that are files, and their locations. */
const FILES: [RegExp, string][] = [
    [/^\/$/, "page/index.html"],
    [/^\/style\.css$/, "page/style.css"],
    [/^\/(page\/\w+\.js|server\/model\.js)$/, "dist/$1"],
    [/^\/globalstate\/([\w/]+\.js)$/, "node_modules/globalstate/dist/$1"],
];

export function createWebServer(cluster: Cluster, games: Map<string, Game>): Server {
    return createServer((request, response) => {
        const [path = ""] = (request.url ?? "").split("?");
        const [, service, region = "", action = ""] = path.split("/");
        const game = request.method === "POST" ? games.get(region) : undefined;
        if (service === "game" && game !== undefined) {
            void serveJson(request, response, (token, input) => game.act(action, token, input));
        } else if (service === "network" && game !== undefined) {
            void serveJson(request, response, async (_, { isolated }) => {
                if (typeof isolated !== "boolean") {
                    throw new Rejection("bad_request", '"isolated" must be true or false.');
                }
                cluster.network[isolated ? "isolate" : "reconnect"](region);
                return {};
            });
        } else if (path === "/network") {
            void serveJson(request, response, () => cluster.status());
        } else {
            void serveFile(path, response);
        }
    });
}

async function serveFile(path: string, response: ServerResponse): Promise<void> {
    const match = FILES.find(([pattern]) => pattern.test(path));
    const file = match && path.replace(...match);
    const content = file && await readFile(new URL(file, ROOT)).catch(() => undefined);
    if (file && content) {
        response.writeHead(200, { "Content-Type": `${TYPES[extname(file)]}; charset=utf-8` }).end(content);
    } else {
        response.writeHead(404).end();
    }
}
