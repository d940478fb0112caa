// Adds live updates, local times, copy buttons and the keyboard shortcuts /, j and k. Pages work without it.
"use strict";
(() => {
  const live = document.getElementById("live");
  const stale = document.getElementById("stale");
  const find = document.getElementById("find");

  // Shows local time next to UTC if they differ.
  function localTimes(within) {
    for (const t of within.querySelectorAll("time[datetime]")) {
      const at = new Date(t.dateTime);
      if (at.getTimezoneOffset() === 0) continue;
      t.title = at.toLocaleString() + " local time";
      if (t.classList.contains("both")) t.append(" (" + at.toLocaleTimeString() + " local)");
    }
  }

  function copyButtons(within) {
    for (const code of within.querySelectorAll("code")) {
      if (!code.textContent.startsWith("ebb ")) continue;
      const button = Object.assign(document.createElement("button"), { type: "button", className: "copy", textContent: "Copy" });
      button.addEventListener("click", async () => {
        try {
          await navigator.clipboard.writeText(code.textContent);
          button.textContent = "Copied";
        } catch { // the clipboard API requires HTTPS or localhost
          getSelection().selectAllChildren(code);
          button.textContent = document.execCommand("copy") ? "Copied" : "Selected";
        }
        setTimeout(() => (button.textContent = "Copy"), 2000);
      });
      code.after(button);
    }
  }

  // On a narrow screen, the style sheet stacks each row's cells under these labels.
  function labelCells(within) {
    for (const cell of within.querySelectorAll("thead + tbody :is(th, td)")) {
      cell.dataset.label = cell.closest("table").rows[0].cells[cell.cellIndex].textContent;
    }
  }

  function enhance(within) {
    localTimes(within);
    copyButtons(within);
    labelCells(within);
  }
  let rendered = live?.innerHTML.trim(); // the content on display, before enhance
  enhance(document);

  // Hides the fields that the chosen action does not support. Disabled fields are not submitted.
  const action = document.querySelector("#selection [name=action]");
  function showApplicableFields() {
    for (const element of action.form.querySelectorAll("[data-actions]")) {
      element.hidden = (element.control ?? element).disabled = !element.dataset.actions.split(" ").includes(action.value);
    }
    const destination = action.form.elements.destination;
    if (destination.selectedOptions[0]?.disabled) destination.selectedIndex = -1;
    destination.required = destination.options[0].disabled;
    if (!destination.required && destination.selectedIndex < 0) destination.selectedIndex = 0;
  }
  if (action) showApplicableFields();
  action?.addEventListener("change", showApplicableFields);

  // The button executes the previewed plan, so it must not appear to apply edited filters.
  document.getElementById("selection")?.addEventListener("input", () => {
    document.getElementById("start")?.setAttribute("disabled", "");
    document.getElementById("edited")?.removeAttribute("hidden");
  });

  document.addEventListener("keydown", (e) => {
    if (e.ctrlKey || e.metaKey || e.altKey || e.target.closest("input, select, textarea")) return;
    if (e.key === "/") {
      e.preventDefault();
      find.focus();
    } else if (e.key === "j" || e.key === "k") {
      const rows = [...document.querySelectorAll("tbody th a, [data-item]")];
      const next = rows.indexOf(document.activeElement) + (e.key === "j" ? 1 : -1);
      rows[Math.min(Math.max(next, 0), rows.length - 1)]?.focus();
    }
  });

  if (!live) return;
  const heading = () => live.querySelector("h1")?.innerText ?? "";
  // Updates must not discard input, close an open form or clear a selection.
  function edited(field) {
    if (field.options) return field.selectedIndex !== Math.max(0, [...field.options].findIndex((o) => o.defaultSelected));
    return field.type === "checkbox" ? field.checked !== field.defaultChecked : field.value !== field.defaultValue;
  }
  // Returns the reason to hold back an update, or "".
  function busy() {
    if (live.querySelector("details[open] form, form:focus-within") || [...live.querySelectorAll("input, textarea, select")].some(edited)) {
      return "Updates are paused while a form is open";
    }
    const selection = getSelection();
    return !selection.isCollapsed && selection.containsNode(live, true) ? "Updates are paused while text is selected" : "";
  }
  // Preserve expanded and collapsed sections across updates.
  const opened = new Map();
  live.addEventListener("click", (e) => {
    const details = e.target.closest("summary")?.parentElement;
    if (details?.id) opened.set(details.id, !details.open);
  });

  // Identifies a focusable element across updates, even if it has no ID.
  const identify = (e) => e.id || [e.tagName, e.className, e.getAttribute("href") ?? e.closest("[id]")?.id].join(" ");
  const matching = (identity) => [...live.querySelectorAll("a, button, summary, [tabindex]")].filter((e) => identify(e) === identity);

  let shown = ""; // the response on display
  function show(html) {
    shown = html;
    const next = new DOMParser().parseFromString(html, "text/html").body;
    if (next.innerHTML.trim() === rendered) return;
    rendered = next.innerHTML.trim();
    const focused = identify(document.activeElement);
    const position = matching(focused).indexOf(document.activeElement);
    const before = heading();
    live.replaceChildren(...next.childNodes);
    for (const [id, open] of opened) document.getElementById(id)?.toggleAttribute("open", open);
    enhance(live);
    // Announce only the new heading to screen readers, not the whole page.
    if (heading() !== before) document.getElementById("announcement").textContent = heading();
    matching(focused)[position]?.focus({ preventScroll: true });
  }

  // In milliseconds. TIMEOUT is longer than the server's liveTimeout.
  const INTERVAL = 1000, HIDDEN_INTERVAL = 5000, TIMEOUT = 10000, MAX_AGE = 10000;
  // The monotonic clock may stop while the computer sleeps, and the wall clock may be set back.
  const now = () => ({ monotonic: performance.now(), wall: Date.now() });
  const elapsed = (t) => Math.max(performance.now() - t.monotonic, Date.now() - t.wall);
  const duration = (s) => (s < 120 ? `${s} s` : s < 7200 ? `${Math.floor(s / 60)} min` : `${Math.floor(s / 3600)} h`);
  const setText = (element, text) => element.textContent !== text && (element.textContent = text);
  let updated = now(), polled = now();
  let failure = "", paused = "", polling = false, signedOut = false;

  function showFreshness() {
    const age = elapsed(updated);
    const overdue = paused || "Waiting for the console to respond";
    const reason = failure || (age > MAX_AGE ? overdue : "");
    stale.hidden = !reason;
    live.classList.toggle("outdated", !!failure);
    setText(document.getElementById("stale-reason"), reason && reason.replace(/\.?$/, "."));
    setText(document.getElementById("stale-age"), signedOut ? "Reload the page to sign in." : `Last updated ${duration(Math.floor(age / 1000))} ago.`);
    // Do not keep showing "No problems found" once the data is stale.
    const verdict = live.querySelector("[data-stale]");
    if (!verdict) return;
    verdict.dataset.fresh ??= verdict.textContent;
    setText(verdict, reason ? verdict.dataset.stale : verdict.dataset.fresh);
    document.title = verdict.textContent + " · Ebb";
  }

  // Updates the page. Returns the reason for a failure, or "".
  async function refresh() {
    const response = await fetch(location.href, { headers: { "Ebb-Poll": "1" }, redirect: "manual", cache: "no-store", signal: AbortSignal.timeout(TIMEOUT) });
    // An authenticating proxy redirects to its sign-in page.
    if (response.status === 401 || response.status === 403 || response.type === "opaqueredirect") {
      signedOut = true;
      live.replaceChildren();
      document.title = "Signed out · Ebb";
      return "You are signed out or no longer have access";
    }
    if (!response.ok || !response.headers.has("Ebb-Poll")) {
      const problem = await response.json().catch(() => null);
      if (!problem?.detail) return `The console is unavailable (HTTP ${response.status})`;
      return response.status === 503 ? problem.detail : "Update failed: " + problem.detail;
    }
    const html = await response.text();
    paused = html === shown ? "" : busy();
    if (paused) return "";
    if (html !== shown) show(html);
    updated = now();
    return "";
  }

  async function tick() {
    showFreshness();
    if (polling || signedOut || (document.hidden && elapsed(polled) < HIDDEN_INTERVAL)) return;
    polling = true;
    failure = await refresh().catch(() => "The console is unreachable or not responding");
    polling = false;
    polled = now();
    showFreshness();
  }
  setInterval(tick, INTERVAL);
  document.addEventListener("visibilitychange", () => document.hidden || tick());
})();
