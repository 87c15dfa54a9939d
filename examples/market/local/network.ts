// The network between the regions. Each replication link passes through a TCP forwarder that can be switched off.
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";

export class Network {
    readonly #isolated = new Set<string>();
    readonly #sockets = new Map<Socket, string[]>(); // the value names the regions at both ends
    readonly #servers: Server[] = [];

    /** Returns the address at which the region `from` reaches the region `to`, which listens on `port`. */
    async forward(from: string, to: string, port: number): Promise<string> {
        const server = createServer({ noDelay: true }, (incoming) => {
            if (this.#isolated.has(from) || this.#isolated.has(to)) {
                incoming.destroy();
                return;
            }
            const outgoing = connect({ host: "127.0.0.1", port, noDelay: true });
            this.#pipe(incoming, outgoing, [from, to]);
            this.#pipe(outgoing, incoming, [from, to]);
        });
        this.#servers.push(server);
        await once(server.listen(0, "127.0.0.1"), "listening");
        return `127.0.0.1:${(server.address() as AddressInfo).port}`;
    }

    isIsolated(region: string): boolean {
        return this.#isolated.has(region);
    }

    isolate(region: string): void {
        this.#isolated.add(region);
        for (const [socket, ends] of this.#sockets) {
            if (ends.includes(region)) {
                socket.destroy();
            }
        }
    }

    reconnect(region: string): void {
        this.#isolated.delete(region);
    }

    close(): void {
        this.#servers.forEach((server) => server.close());
        this.#sockets.forEach((_, socket) => socket.destroy());
    }

    #pipe(source: Socket, target: Socket, ends: string[]): void {
        this.#sockets.set(source, ends);
        source.on("error", () => {}).on("close", () => {
            this.#sockets.delete(source);
            target.destroy();
        }).pipe(target);
    }
}
