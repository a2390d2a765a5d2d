import { test as base, expect, type Page } from "@playwright/test";
import { watchForProblems } from "./support/guard";
import { serveLocalBuild } from "./support/localBuild";
import { type AccessKey, type Cluster, RunnelNode } from "./support/node";

export { expectAccessible, screenshots } from "./support/appearance";
export { hostile } from "./support/hostile";
export { type AccessKey, expect, RunnelNode };

interface WorkerFixtures {
  /** The node that tests share, with quotas off. Relative URLs go to its console. Name resources with `unique`. */
  node: RunnelNode;
  /** A shared node with --auth strict. Seed it with `createKey` and `cli`. */
  strictNode: RunnelNode;
}

interface TestFixtures {
  /** Starts an empty `runnel dev` for this test alone. */
  startNode: (...flags: string[]) => Promise<RunnelNode>;
  /** Starts three `runnel server` processes for this test alone. */
  startCluster: (...flags: string[]) => Promise<Cluster>;
  /** Uncaught errors, CSP violations and injected markup. The test fails unless this is empty at its end. */
  problems: string[];
  /** The nodes that end with this test. */
  ownNodes: RunnelNode[];
}

function sharedNode(...flags: string[]) {
  // eslint-disable-next-line no-empty-pattern -- Playwright reads a fixture's dependencies from this pattern.
  return async ({}, use: (node: RunnelNode) => Promise<void>) => {
    const node = await RunnelNode.create("dev", "--quotas", "off", ...flags);
    try {
      await node.start();
      await use(node);
    } finally {
      await RunnelNode.dispose(node);
    }
  };
}

export const test = base.extend<TestFixtures, WorkerFixtures>({
  node: [sharedNode(), { scope: "worker" }],
  strictNode: [sharedNode("--auth", "strict"), { scope: "worker" }],
  baseURL: ({ node }, use) => use(`${node.url}/_console/`),

  ownNodes: [
    async ({ node }, use, info) => {
      const nodes: RunnelNode[] = [];
      await use(nodes);
      await node.killClients();
      await RunnelNode.dispose(...nodes);
      if (info.status === info.expectedStatus) return;
      for (const { url, log } of nodes.length > 0 ? nodes : [node]) await info.attach(`log of ${url}`, { body: log });
    },
    { auto: true },
  ],
  startNode: ({ ownNodes }, use) =>
    use(async (...flags) => {
      const node = await RunnelNode.create("dev", ...flags);
      ownNodes.push(node);
      await node.start();
      return node;
    }),
  startCluster: ({ ownNodes }, use) =>
    use(async (...flags) => {
      const nodes = await RunnelNode.createCluster(...flags);
      ownNodes.push(...nodes);
      await Promise.all(nodes.map((node) => node.start()));
      return nodes;
    }),

  context: async ({ context }, use) => {
    if (process.env.RUNNEL_CONSOLE_BUILD) await serveLocalBuild(context, process.env.RUNNEL_CONSOLE_BUILD);
    await use(context);
  },
  problems: [
    async ({ context }, use) => {
      const problems = await watchForProblems(context);
      await use(problems);
      expect([...new Set(problems)], "problems in the page").toEqual([]);
    },
    { auto: true },
  ],
});

let names = 100;

/** Returns a name that no other test uses on the shared nodes. */
export function unique(prefix: string): string {
  return `${prefix}-${++names}`;
}

/** Submits the sign-in form that the page shows, and waits for the console. */
export async function signIn(page: Page, key: AccessKey): Promise<void> {
  const secret = page.getByLabel("Secret access key");
  await page.getByLabel("Access key ID").fill(key.id);
  await secret.fill(key.secret);
  await page.getByRole("button", { name: "Sign in" }).click();
  await expect(secret).toBeHidden();
}
