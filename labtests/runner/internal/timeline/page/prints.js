// The test's output, for the part of the run that the chart shows.
const PRINT_ROWS = 300;

async function setUpPrints(view, go) {
  const packed = document.getElementById("printed");
  if (!packed) return;
  const log = await decode(packed.content.textContent), { run } = view;
  const filter = d3.select("#print-filter"), list = d3.select("#prints ol");
  const timeAt = (place) => (view.mode === "time" ? place : run.time[run.before(place)]);
  const eventAt = (k) => Math.max(0, d3.bisectRight(run.time, log.at[k] / 1000) - 1);
  let shown = "";
  const update = () => {
    const [from, to] = view.domain, text = filter.property("value").toLowerCase();
    const first = from <= run.from ? 0 : d3.bisectLeft(log.at, timeAt(from) * 1000);
    const end = to >= run.to ? log.at.length : d3.bisectRight(log.at, timeAt(to) * 1000);
    const key = [first, end, text].join();
    if (key === shown) return;
    shown = key;
    const rows = d3.range(first, end).filter((k) => log.text[k].toLowerCase().includes(text));
    d3.select("#print-count").text(plural(rows.length, "line") + " in view, of " + count(log.at.length) +
      (rows.length > PRINT_ROWS ? "; showing the first " + PRINT_ROWS + ": zoom in or filter" : "") +
      (log.omitted ? "; " + count(log.omitted) + " earlier lines are only in the log" : ""));
    list.selectAll("li").data(rows.slice(0, PRINT_ROWS), (k) => k).join((enter) => {
      const row = enter.append("li"), button = row.append("button").attr("type", "button").on("click", (_, k) => go(eventAt(k), true));
      button.append("time").text((k) => clock(log.at[k] / 1000));
      button.append("span").text((k) => log.text[k]);
      return row;
    });
  };
  d3.select("#prints").property("hidden", false);
  filter.on("input", update);
  view.on(update);
  update();
}
