// Runs the nodes of three regions on this machine, with their data in a temporary folder.
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { GlobalState, NoAnswer, Problem } from "globalstate";
import { Network } from "./network.js";

const PLACES = { "eu-west": "53.3,-6.3 Dublin", "us-east": "39.0,-77.5 Virginia", "ap-south": "19.1,72.9 Mumbai" };
const SCHEMAS = fileURLToPath(new URL("../../schemas", import.meta.url));
const START_MS = 120_000;
const LOG_LINES = 10;

interface Region {
    name: string;
    location: string;
    /** The HTTP port. Replication uses this port + 2. */
    port: number;
    url: string;
}

/** The page's view of one region. */
export interface RegionStatus extends Pick<Region, "name" | "url"> {
    isolated: boolean;
    /** The number of events that other regions have and this one does not. */
    missing: number;
}

export class Cluster {
    #fail: (error: Error) => void = () => {};
    #stopped = false;
    readonly secret = randomBytes(48).toString("base64");
    readonly network = new Network();
    readonly regions: Region[];
    /** Rejects when a node exits. */
    readonly failure = new Promise<never>((_, reject) => {
        this.#fail = reject;
    });
    adminToken = "";
    readonly #folder = mkdtempSync(join(tmpdir(), "market-"));
    readonly #nodes = new Map<ChildProcess, Promise<unknown>>();
    readonly #clients: GlobalState[] = [];
    readonly #admins = new Map<Region, GlobalState>();

    /** The nodes use the nine ports after `pagePort`. */
    constructor(private readonly program: string, private readonly pagePort: number) {
        this.regions = Object.entries(PLACES).map(([name, location], index) => {
            const port = pagePort + 1 + 3 * index;
            return { name, location, port, url: `http://127.0.0.1:${port}` };
        });
        this.failure.catch(() => {}); // it also rejects after stop()
    }

    /** Starts the nodes, applies the schemas, and waits until each region can work without the others. */
    async start(): Promise<void> {
        const keys = await Promise.all(this.regions.map(({ name }) =>
            this.#command("keygen", "--region", name, "--out", `${name}.key`)));
        writeFileSync(join(this.#folder, "trust"), keys.join("\n") + "\n");
        this.adminToken = await this.#token("operator", "admin");
        writeFileSync(join(this.#folder, "token"), this.adminToken);
        for (const region of this.regions) {
            await this.#startNode(region);
            this.#admins.set(region, this.#client(region, this.adminToken));
        }
        await this.#waitFor("the regions to connect", async (gs) => (await gs.api.getCluster()).membersAgreed);
        const url = `http://127.0.0.1:${this.pagePort + 1}`;
        await this.#command("schema", "apply", SCHEMAS, "--strict", "--url", url, "--token-file", "token");
        await this.#waitFor("the schemas to replicate", async (gs) => {
            await gs.api.getSchema({ type: "presence" }); // the last file that is applied
            await gs.listStates("item", { order: "/endsAt" }); // fails until the index is ready
            return (await gs.api.getSchema({ type: "item" })).homes?.agreed === true;
        });
    }

    /** Returns a client for the region's game server. It has no other region to fail over to. */
    async connect(region: Region): Promise<GlobalState> {
        const scopes = "state:read state:write events:read events:write events:consume";
        return this.#client(region, await this.#token(`game-${region.name}`, scopes));
    }

    async status(): Promise<RegionStatus[]> {
        const vectors = await Promise.all([...this.#admins.values()].map(async (gs) =>
            (await gs.api.getCluster()).vector));
        const origins = [...new Set(vectors.flatMap(Object.keys))];
        const newest = (origin: string): number => Math.max(...vectors.map((vector) => vector[origin] ?? 0));
        return this.regions.map(({ name, url }, index) => ({
            name, url,
            isolated: this.network.isIsolated(name),
            missing: origins.reduce((sum, origin) => sum + newest(origin) - (vectors[index]?.[origin] ?? 0), 0),
        }));
    }

    /** Stops the nodes and deletes their data. */
    async stop(): Promise<void> {
        this.#stopped = true;
        this.#clients.forEach((gs) => gs.close());
        this.#nodes.forEach((_, node) => node.kill());
        await Promise.all(this.#nodes.values());
        this.network.close();
        rmSync(this.#folder, { recursive: true, force: true });
    }

    async #startNode(region: Region): Promise<void> {
        const { name, port, location } = region;
        const seeds = await Promise.all(this.regions.filter((peer) => peer !== region).map((peer) =>
            this.network.forward(name, peer.name, peer.port + 2)));
        if (this.#stopped) {
            throw new Error("the cluster was stopped");
        }
        const logPath = join(this.#folder, `${name}.log`);
        const log = openSync(logPath, "w");
        const node = spawn(this.program, ["serve"], { cwd: this.#folder, stdio: ["ignore", log, log], env: {
            GS_REGION: name, GS_LOCATION: location, GS_KEY_FILE: `${name}.key`, GS_TRUST_FILE: "trust",
            GS_DATA_DIR: name, GS_WITNESS_DIR: "off", JWT_SECRET: this.secret,
            SERVER_ADDR: `127.0.0.1:${port}`, GOSSIP_ADDR: `127.0.0.1:${port + 2}`, GS_SEEDS: seeds.join(","),
            GS_ADVERTISE_ADDR: "off", // otherwise the nodes would connect directly and bypass the forwarders
            GS_CORS_ORIGINS: `http://127.0.0.1:${this.pagePort} http://localhost:${this.pagePort}`,
        } });
        closeSync(log);
        this.#nodes.set(node, new Promise((resolve) => node.on("close", resolve)).then(() => {
            const lines = readFileSync(logPath, "utf8").trim().split("\n").slice(-LOG_LINES);
            this.#fail(new Error(`the node of ${name} has exited:\n${lines.join("\n")}`));
        }));
    }

    async #waitFor(what: string, isDone: (gs: GlobalState) => Promise<boolean>): Promise<void> {
        const deadline = Date.now() + START_MS;
        const notYet = (error: unknown): boolean => {
            if (error instanceof NoAnswer || error instanceof Problem) {
                return false;
            }
            throw error;
        };
        for (const gs of this.#admins.values()) {
            while (!await isDone(gs).catch(notYet)) {
                if (Date.now() > deadline) {
                    throw new Error(`timed out waiting for ${what}`);
                }
                await sleep(100);
            }
        }
    }

    #client({ url }: Region, token: string): GlobalState {
        const gs = new GlobalState({ regions: [{ url }], token });
        this.#clients.push(gs);
        return gs;
    }

    #token(subject: string, scopes: string): Promise<string> {
        return this.#command("token", "--subject", subject, "--scopes", scopes, "--days", "365");
    }

    async #command(...args: string[]): Promise<string> {
        const options = { cwd: this.#folder, env: { JWT_SECRET: this.secret } };
        return (await promisify(execFile)(this.program, args, options)).stdout.trim();
    }
}
