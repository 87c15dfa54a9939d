// Creates and updates elements. Strings always become text nodes, so players' text is never interpreted as markup.

type Child = Node | string | false | undefined;

export function el(tag: string, attributes: Record<string, string | boolean>, ...children: Child[]): Element {
    const element = document.createElement(tag);
    for (const [name, value] of Object.entries(attributes)) {
        if (value !== false) {
            element.setAttribute(name, value === true ? "" : value);
        }
    }
    element.append(...children.filter((child) => child !== false && child !== undefined));
    return element;
}

/** Returns one of the symbols in index.html. */
export function icon(name: string): Element {
    const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
    svg.setAttribute("aria-hidden", "true");
    svg.appendChild(document.createElementNS(svg.namespaceURI, "use")).setAttribute("href", `#${name}`);
    return svg;
}

export function byId<T extends HTMLElement>(id: string): T {
    return document.getElementById(id) as T;
}

/** Gives `parent` these children. Existing elements are updated in place, which preserves focus and clicks. */
export function update(parent: Element, children: (Node | string)[]): void {
    children.forEach((child, index) => {
        const next = typeof child === "string" ? new Text(child) : child;
        const current = parent.childNodes[index];
        if (current instanceof Element && next instanceof Element && current.tagName === next.tagName &&
            current.getAttribute("data-key") === next.getAttribute("data-key")) {
            current.getAttributeNames().filter((name) => !next.hasAttribute(name))
                .forEach((name) => current.removeAttribute(name));
            [...next.attributes].filter(({ name, value }) => current.getAttribute(name) !== value)
                .forEach(({ name, value }) => current.setAttribute(name, value));
            update(current, [...next.childNodes]);
        } else if (current === undefined) {
            parent.append(next);
        } else if (!current.isEqualNode(next)) {
            current.replaceWith(next);
        }
    });
    [...parent.childNodes].slice(children.length).forEach((child) => child.remove());
}
