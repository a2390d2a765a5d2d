import { Store } from "./store";

type Theme = "light" | "dark";

const key = "runnel-theme";
const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const system = (): Theme => (prefersDark.matches ? "dark" : "light");

export const theme = new Store(system());

function apply(next: Theme) {
  document.documentElement.dataset.theme = next;
  theme.set(next);
}

function preferred(): Theme {
  try {
    const saved = localStorage.getItem(key);
    return saved === "light" || saved === "dark" ? saved : system();
  } catch {
    return system();
  }
}

/** Switches the theme. After a switch back to the system's theme, the console follows the system again. */
export function toggleTheme() {
  apply(theme.value === "dark" ? "light" : "dark");
  try {
    if (theme.value === system()) localStorage.removeItem(key);
    else localStorage.setItem(key, theme.value);
  } catch {
    // Where storage is blocked, the choice lasts until the page is reloaded.
  }
}

apply(preferred());
prefersDark.addEventListener("change", () => apply(preferred()));
