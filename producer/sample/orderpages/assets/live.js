// Keeps the element #live up to date by polling the page's own URL.
(() => {
  "use strict";
  const intervalMs = 1000;
  const timeoutMs = 10000;
  const live = document.getElementById("live");
  const stale = document.getElementById("stale");
  if (!live) return;

  async function update() {
    const response = await fetch(location.href, { signal: AbortSignal.timeout(timeoutMs) });
    if (response.status === 401 || response.status === 403) location.reload(); // to sign in again
    if (!response.ok) throw new Error(`status ${response.status}`);
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    const next = page.getElementById("live");
    if (next.innerHTML === live.innerHTML) return;

    // Replacing the elements must not discard the user's focus or text.
    const focused = live.contains(document.activeElement) ? document.activeElement.id : "";
    for (const input of live.querySelectorAll("input")) {
      const successor = page.getElementById(input.id);
      if (successor) successor.value = input.value;
    }
    live.replaceChildren(...next.childNodes);
    document.getElementById(focused)?.focus({ preventScroll: true });
  }

  async function poll() {
    try {
      if (!document.hidden) {
        await update();
        stale.hidden = true;
      }
    } catch {
      stale.hidden = false;
    }
    live.classList.toggle("outdated", !stale.hidden);
    setTimeout(poll, intervalMs);
  }
  setTimeout(poll, intervalMs);
})();
