// One player's connection to the game.
import { GlobalState } from "globalstate";
import { type HeroState, type MailboxState, TypedClient } from "../generated/schema.js";

export interface Login {
    player: string;
    token: string;
}

/** The client uses the first region of `urls` that works. It needs no further code to play on after a suspension. */
export class Session extends TypedClient {
    #heroId: string | undefined;

    constructor(readonly login: Login, urls: string[], timeout = 30_000) {
        super(new GlobalState({ regions: urls, token: login.token, timeout }));
    }

    /** Returns the id of the player's hero and mailbox. */
    async heroId(): Promise<string> {
        return this.#heroId ??= stateOf(await this.states.account.get(this.login.player)).hero;
    }

    async hero(): Promise<HeroState> {
        return stateOf(await this.states.hero.get(await this.heroId()));
    }

    async mailbox(): Promise<MailboxState> {
        return stateOf(await this.states.mailbox.get(await this.heroId()));
    }
}

export function stateOf<State>(aggregate: { state: State } | null): State {
    if (aggregate === null) {
        throw new Error("the aggregate does not exist in this region");
    }
    return aggregate.state;
}

/** Lists the letters and offers of a mailbox. `key` has the arguments with which actions name a letter. */
export function lettersOf(mailbox: MailboxState) {
    return Object.entries(mailbox.letters ?? {}).flatMap(([from, letters]) =>
        Object.entries(letters).map(([number, letter]) => ({ ...letter, key: { from, letter: Number(number) } })));
}
