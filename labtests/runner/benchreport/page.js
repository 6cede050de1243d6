"use strict";
(() => {
  const doc = JSON.parse(document.getElementById("document").textContent);
  const style = (name) => getComputedStyle(document.documentElement).getPropertyValue(name).trim();
  const charts = [];

  // A Raft that failed a run of a row has no bar there.
  const value = (cell, key) =>
    cell.runs > 0 && cell.passed === cell.runs && cell.values && key in cell.values ? cell.values[key] : null;

  function draw(canvas) {
    const section = doc.sections[canvas.dataset.section];
    const figure = section.figures[canvas.dataset.figure];
    const rows = section.rows.filter((row) => row.cells.some((cell) => value(cell, figure.key) !== null));
    const unit = figure.unit ? " " + figure.unit : "";
    const axis = { color: style("--faint") };
    const grid = { color: style("--line") };
    // A logarithmic axis begins well below the shortest bar, or that bar has no height.
    const values = rows.flatMap((row) => row.cells.map((cell) => value(cell, figure.key))).filter((v) => v > 0);
    const min = figure.log && values.length ? 10 ** Math.floor(Math.log10(Math.min(...values) / 1.5)) : undefined;
    charts.push(new Chart(canvas, {
      type: "bar",
      data: {
        labels: rows.map((row) => row.name),
        datasets: doc.implementations.map((impl, i) => ({
          label: impl.name,
          data: rows.map((row) => value(row.cells[i], figure.key)),
          backgroundColor: style("--c" + (i % 6)),
        })).filter((bars) => bars.data.some((v) => v !== null)),
      },
      options: {
        animation: false,
        responsive: true,
        maintainAspectRatio: false,
        interaction: { mode: "index", intersect: false },
        plugins: {
          legend: { labels: { color: style("--ink") } },
          tooltip: { callbacks: { label: (item) => item.dataset.label + ": " + item.formattedValue + unit } },
        },
        scales: {
          x: { ticks: axis, grid: { display: false } },
          y: {
            type: figure.log ? "logarithmic" : "linear",
            beginAtZero: !figure.log,
            min,
            ticks: axis,
            grid,
            title: { display: true, text: figure.name + unit, color: style("--faint") },
          },
        },
      },
    }));
  }

  function drawAll() {
    charts.splice(0).forEach((chart) => chart.destroy());
    document.querySelectorAll("canvas").forEach(draw);
    document.documentElement.dataset.charts = charts.length;
  }
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", drawAll);
  drawAll();
})();
