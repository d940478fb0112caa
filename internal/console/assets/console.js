// Adds live updates, local times, copy buttons, selection totals, ways to close a menu, and the keyboard
// shortcuts /, j and k. Pages work without it.
"use strict";
(() => {
  const live = document.getElementById("live");
  const stale = document.getElementById("stale");
  const find = document.getElementById("find");

  // Adds the local time to the tooltip of each time, if it differs from UTC.
  function localTimes(within) {
    for (const t of within.querySelectorAll("time[datetime]")) {
      const at = new Date(t.dateTime);
      if (at.getTimezoneOffset() === 0) continue;
      t.title = [t.title, at.toLocaleString() + " local time"].filter(Boolean).join("\n");
    }
  }

  // Adds a button to each command, and to any other code that has the attribute data-copy.
  function copyButtons(within) {
    for (const code of within.querySelectorAll("code")) {
      if (!code.textContent.startsWith("ebb ") && !code.hasAttribute("data-copy")) continue;
      const button = Object.assign(document.createElement("button"), { type: "button", className: "button small copy", textContent: "Copy" });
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

  const pickable = (within) => [...within.querySelectorAll("#queue [name=ids]")];
  const picked = () => pickable(document).filter((box) => box.checked);
  const separateThousands = (digits) => digits.replace(/\B(?=(\d{3})+$)/g, ",");

  // Adds decimal strings exactly, as integers of their smallest unit.
  function sum(amounts) {
    const parts = amounts.map((amount) => amount.split("."));
    const scale = Math.max(...parts.map(([, fraction = ""]) => fraction.length));
    const total = parts.reduce((units, [whole, fraction = ""]) => units + BigInt(whole + fraction.padEnd(scale, "0")), 0n);
    const sign = total < 0n ? "-" : "";
    const digits = String(total).slice(sign.length).padStart(scale + 1, "0");
    const point = digits.length - scale;
    return sign + separateThousands(digits.slice(0, point)) + (scale ? "." + digits.slice(point) : "");
  }

  // Shows how many rows of the list are selected, and their total in each currency.
  function showPicked() {
    const all = document.getElementById("pick-all");
    if (!all) return;
    const rows = picked().map((box) => box.dataset);
    all.hidden = false;
    all.checked = rows.length === pickable(document).length;
    all.indeterminate = rows.length > 0 && !all.checked;
    const known = rows.filter((row) => row.amount);
    const currencies = [...new Set(known.map((row) => row.currency))].sort();
    const totals = currencies.map((currency) => `${sum(known.filter((row) => row.currency === currency).map((row) => row.amount))} ${currency}`);
    const unknown = rows.filter((row) => row.amount === ""); // a row whose source has no totals lacks the attribute
    if (unknown.length) totals.push(`${unknown.length} of unknown total`);
    document.getElementById("picked").textContent = `${rows.length} selected`;
    const total = document.getElementById("picked-total");
    total.textContent = known.length ? `${total.dataset.label} ${totals.join(" · ")}` : totals.join("");
  }
  function pick(include) {
    for (const box of pickable(document)) box.checked = include(box);
    showPicked();
  }
  document.addEventListener("change", (e) => {
    if (e.target.id === "pick-all") pick(() => e.target.checked);
    else showPicked();
  });
  document.addEventListener("reset", (e) => {
    if (e.target.id === "queue") pick(() => false);
  });
  addEventListener("pageshow", showPicked); // the browser restores checkboxes when the user goes back

  // Back may restore a page from memory after its user has signed out, so the server must decide again.
  addEventListener("pageshow", async (e) => {
    if (!e.persisted || !document.querySelector(".user button")) return;
    document.body.style.visibility = "hidden";
    const response = await fetch("/api/openapi.yaml", { method: "HEAD", redirect: "manual" }).catch(() => null);
    if (response?.ok) document.body.style.visibility = "";
    else location.reload();
  });

  // Going back to the answer to a form would end on the browser's own error page, so another page takes its place in the
  // history when the user moves on. Until then, a reload submits the form again, and keeps what was typed.
  const standIn = document.getElementById("main").dataset.standIn;
  function moveOn(e) {
    if (standIn && (e.type === "submit" || e.target.closest("a:not([href^='#'])"))) history.replaceState(null, "", standIn);
  }
  document.addEventListener("submit", moveOn);
  document.addEventListener("click", moveOn);

  function enhance(within) {
    localTimes(within);
    copyButtons(within);
    showPicked();
  }
  let rendered = live?.innerHTML.trim(); // the content on display, before enhance
  enhance(document);

  // Hides the fields that the chosen action does not support. Disabled fields are not submitted.
  const action = document.querySelector("#selection [name=action]");
  function showApplicableFields() {
    for (const element of action.form.querySelectorAll("[data-actions]")) {
      const applies = element.dataset.actions.split(" ").includes(action.value);
      element.hidden = !applies;
      (element.control ?? element).disabled = !applies;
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

  // Whether the user has opened or closed each section or menu, by ID. It outlasts updates.
  const opened = new Map();
  const openMenus = () => document.querySelectorAll("details.menu[open]");
  function close(menu) {
    menu.open = false;
    opened.delete(menu.id);
  }
  document.addEventListener("click", (e) => {
    const details = e.target.closest("summary")?.parentElement;
    if (details?.id) opened.set(details.id, !details.open);
    for (const menu of openMenus()) {
      if (!menu.contains(e.target)) close(menu);
    }
  });
  document.addEventListener("keydown", (e) => {
    if (e.key !== "Escape") return;
    for (const menu of openMenus()) {
      if (menu.contains(document.activeElement)) menu.querySelector("summary").focus();
      close(menu);
    }
  });

  document.addEventListener("keydown", (e) => {
    if (e.ctrlKey || e.metaKey || e.altKey || e.target.closest("input:not([type=checkbox]), select, textarea")) return;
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
  const navigation = document.getElementById("navigation");
  let unknownTallies = navigation.classList.contains("unknown");
  const heading = () => live.querySelector("h1")?.innerText ?? "";
  // Updates must not discard input, close an open form or clear a selection.
  function edited(field) {
    if (field.options) return field.selectedIndex !== Math.max(0, [...field.options].findIndex((o) => o.defaultSelected));
    return ["checkbox", "radio"].includes(field.type) ? field.checked !== field.defaultChecked : field.value !== field.defaultValue;
  }
  // Returns the reason to hold back the next content, or "". Selected rows are carried over to it if it has them.
  function busy(next) {
    const fields = [...live.querySelectorAll(":is(input, textarea, select):not(#queue *)")];
    if (live.querySelector("details[open] form, :popover-open, form:not(#queue):focus-within") || fields.some(edited)) {
      return "Updates are paused while a form is open";
    }
    if (live.querySelector("details.menu[open]:not([id])")) return "Updates are paused while a menu is open";
    const listed = pickable(next).map((box) => box.value);
    if (picked().some((box) => !listed.includes(box.value))) return "Updates are paused to keep your selection";
    const selection = getSelection();
    return !selection.isCollapsed && selection.containsNode(live, true) ? "Updates are paused while text is selected" : "";
  }

  // Identifies a focusable element across updates, even if it has no ID.
  const identify = (e) => e.id || [e.tagName, e.className, e.getAttribute("href") ?? e.closest("[id]")?.id].join(" ");
  const matching = (identity) => [...live.querySelectorAll("a, button, input, summary, [tabindex]")].filter((e) => identify(e) === identity);

  const scrollers = () => [...live.querySelectorAll(".scroll, .flow")];

  // Updates the links in place, which keeps the focus, unless their number has changed.
  function showNavigation(next) {
    const links = navigation.querySelectorAll("a");
    const nextLinks = next.querySelectorAll("a");
    unknownTallies = next.classList.contains("unknown");
    if (links.length !== nextLinks.length) {
      navigation.replaceChildren(...next.childNodes);
      return;
    }
    links.forEach((link, i) => {
      if (link.isEqualNode(nextLinks[i])) return;
      link.setAttribute("href", nextLinks[i].getAttribute("href"));
      link.replaceChildren(...nextLinks[i].childNodes);
    });
  }

  function show(next) {
    rendered = next.innerHTML.trim();
    const selected = picked().map((box) => box.value);
    const focused = identify(document.activeElement);
    const position = matching(focused).indexOf(document.activeElement);
    const before = heading();
    const offsets = scrollers().map((e) => e.scrollLeft);
    live.replaceChildren(...next.childNodes);
    for (const [id, open] of opened) document.getElementById(id)?.toggleAttribute("open", open);
    enhance(live);
    scrollers().forEach((e, i) => (e.scrollLeft = offsets[i] ?? 0));
    pick((box) => selected.includes(box.value));
    // Announce only the new heading to screen readers, not the whole page.
    if (heading() !== before) document.getElementById("announcement").textContent = heading();
    matching(focused)[position]?.focus({ preventScroll: true });
  }

  // In milliseconds. TIMEOUT is longer than the server's liveTimeout.
  const INTERVAL = 1000, HIDDEN_INTERVAL = 5000, TIMEOUT = 10000, MAX_AGE = 10000, MAX_REST = 3000;
  // The monotonic clock may stop while the computer sleeps, and the wall clock may be set back.
  const now = () => ({ monotonic: performance.now(), wall: Date.now() });
  const elapsed = (t) => Math.max(performance.now() - t.monotonic, Date.now() - t.wall);
  const duration = (s) => (s < 120 ? `${s} s` : s < 7200 ? `${Math.floor(s / 60)} min` : `${Math.floor(s / 3600)} h`);
  // Leaves equal text alone, so that screen readers do not announce it again.
  function setText(element, text) {
    if (element.textContent !== text) element.textContent = text;
  }
  let updated = now(), polled = now(), rest = 0;
  let failure = "", paused = "", polling = false, signedOut = false;

  function showFreshness() {
    const age = elapsed(updated);
    const overdue = paused || "Waiting for the console to respond";
    const reason = failure || (age > MAX_AGE ? overdue : "");
    stale.hidden = !reason;
    // A page that the user holds still keeps its colors, unless it gives a verdict on health.
    const verdict = live.querySelector(".summary");
    const outdated = !!failure || (!!reason && (!paused || !!verdict));
    live.classList.toggle("outdated", outdated);
    navigation.classList.toggle("unknown", unknownTallies || !!failure || (age > MAX_AGE && !paused));
    setText(document.getElementById("stale-reason"), reason && reason.replace(/\.?$/, "."));
    setText(document.getElementById("stale-age"), signedOut ? "Reload the page to sign in." : `Last updated ${duration(Math.floor(age / 1000))} ago.`);
    if (verdict) document.title = heading() + " · Ebb";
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
    const next = new DOMParser().parseFromString(await response.text(), "text/html").body;
    const nextNavigation = next.querySelector("#navigation");
    nextNavigation.remove();
    showNavigation(nextNavigation);
    const changed = next.innerHTML.trim() !== rendered;
    paused = changed ? busy(next) : "";
    if (paused) return "";
    if (changed) show(next);
    updated = now();
    return "";
  }

  async function tick() {
    showFreshness();
    if (polling || signedOut || elapsed(polled) < (document.hidden ? HIDDEN_INTERVAL : rest)) return;
    polling = true;
    const started = now();
    failure = await refresh().catch(() => "The console is unreachable or not responding");
    polling = false;
    polled = now();
    // A page that is slow to read asks less often, so that open tabs do not add to an overload.
    rest = Math.min(2 * elapsed(started), MAX_REST);
    showFreshness();
  }
  setInterval(tick, INTERVAL);
  document.addEventListener("visibilitychange", () => {
    if (!document.hidden) tick();
  });
})();
