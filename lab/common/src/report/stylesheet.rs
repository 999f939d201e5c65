//! The style sheet of all HTML pages, with a light and a dark theme.

/// The style sheet. Colours carry meaning only together with words or signs.
pub(super) const SHEET: &str = r"
:root { color-scheme: light dark;
  --page: #f6f7f9; --card: #ffffff; --ink: #1b2430; --faint: #5d6b7c; --line: #dde3ea; --soft: #eef1f5;
  --good: #0b7a55; --good-soft: #e2f4ec; --bad: #c1272d; --bad-soft: #fdeaea; --odd: #8a5a00; --odd-soft: #fdf3dc;
  --on: #2f81c7; --off: #8794a3; --agent: #0b6c86; --device: #8a5200; }
@media (prefers-color-scheme: dark) { :root {
  --page: #12161c; --card: #1a2029; --ink: #e4eaf1; --faint: #98a6b6; --line: #2c3542; --soft: #222a35;
  --good: #4ccf9c; --good-soft: #14332a; --bad: #ff7b7b; --bad-soft: #3d1e22; --odd: #e9b95a; --odd-soft: #38290f;
  --on: #5aa9ea; --off: #718093; --agent: #62c6de; --device: #e0a862; } }
* { box-sizing: border-box; }
body { margin: 0; background: var(--page); color: var(--ink);
  overflow-wrap: break-word; font: 14px/1.5 system-ui, 'Segoe UI', 'Helvetica Neue', 'DejaVu Sans', sans-serif; }
main { max-width: 1240px; margin: 0 auto; padding: 28px 24px 64px; }
h1 { font-size: 24px; line-height: 1.3; margin: 0; letter-spacing: -.01em; }
h2 { font-size: 18px; margin: 32px 0 8px; scroll-margin-top: 12px; }
h3 { font-size: 15px; margin: 0; }
p { margin: 6px 0; }
a { color: inherit; }
code, pre, .mono { font-family: ui-monospace, 'SF Mono', Menlo, 'DejaVu Sans Mono', monospace; font-size: 12.5px; }
.faint { color: var(--faint); }
.top { display: flex; justify-content: space-between; align-items: flex-start; gap: 24px; flex-wrap: wrap; }
.top > div:first-child { flex: 1 1 420px; min-width: 0; overflow-wrap: anywhere; }
.verdict { font-size: 17px; font-weight: 650; padding: 8px 16px; border-radius: 10px; }
.verdict.good { background: var(--good-soft); color: var(--good); }
.verdict.odd { background: var(--odd-soft); color: var(--odd); }
.verdict.bad { background: var(--bad-soft); color: var(--bad); }
.result { background: var(--card); border: 1px solid var(--line); border-top: 4px solid var(--tone); border-radius: 10px; padding: 12px 20px 0; }
.result h1 { color: var(--tone); }
.result.good { --tone: var(--good); } .result.odd { --tone: var(--odd); } .result.bad { --tone: var(--bad); }
dl.notes { gap: 6px 10px; margin: 10px 0 14px; max-height: 60vh; overflow-y: auto; }
.figures { list-style: none; display: flex; flex-wrap: wrap; gap: 2px 24px; margin: 0; padding: 10px 0; border-top: 1px solid var(--line); color: var(--faint); }
.figures b { color: var(--ink); }
nav { display: flex; flex-wrap: wrap; gap: 2px 20px; margin: 12px 21px 0; color: var(--faint); font-size: 13px; }
.count { color: var(--faint); font-weight: 400; }
.tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(112px, 1fr)); gap: 12px; margin: 22px 0 8px; }
.tile { background: var(--card); border: 1px solid var(--line); border-radius: 10px; padding: 12px; }
.tile b { display: block; font-size: 24px; font-weight: 650; line-height: 1.2; font-variant-numeric: tabular-nums; }
.scroll { overflow-x: auto; background: var(--card); border: 1px solid var(--line); border-radius: 10px; }
.scroll.tall { max-height: 85vh; overflow: auto; }
.scroll.tall thead th { position: sticky; top: 0; z-index: 1; box-shadow: inset 0 -1px 0 var(--line); }
#filter:not([hidden]) { display: flex; flex-wrap: wrap; align-items: center; gap: 8px 18px; margin-bottom: 10px; }
#filter input[type=search] { font: inherit; color: inherit; width: 300px; max-width: 100%; padding: 5px 10px;
  background: var(--card); border: 1px solid var(--line); border-radius: 8px; }
#filter output { margin-left: auto; }
.legend.signs { margin-top: 8px; font-size: 13px; }
.squares { font-size: 13px; } .squares td { padding: 3px 10px; }
.squares .square { width: 27px; min-width: 27px; padding-left: 0; padding-right: 0; text-align: center; }
.squares th.square span { display: inline-block; writing-mode: vertical-rl; transform: rotate(180deg); vertical-align: bottom; font-weight: 400; }
.squares td.square { border-left: 1px solid var(--soft); } .squares .pill { padding: 0 6px; font-size: 12px; }
.squares tbody tr:hover td { background: var(--soft); }
.checks td { padding-top: 4px; padding-bottom: 4px; vertical-align: baseline; } .checks td.wide { width: 100%; }
.checks td.optional, .checks th.optional { padding-left: 28px; }
.checks td.bad { color: var(--bad); font-weight: 650; } .checks td.odd, .unseen { color: var(--odd); } .checks td.plain { color: var(--faint); }
.reason { color: var(--ink); }
.part > summary { margin-top: 20px; } .part > summary h3 { display: inline; color: var(--ink); }
td.wide { white-space: normal; overflow-wrap: anywhere; min-width: 180px; } th.number, td.number { text-align: right; font-variant-numeric: tabular-nums; }
table { border-collapse: collapse; width: 100%; }
th, td { padding: 6px 10px; border-bottom: 1px solid var(--line); text-align: left; white-space: nowrap; }
tr:last-child td { border-bottom: 0; }
thead th { font-size: 12.5px; font-weight: 600; vertical-align: bottom; color: var(--faint); background: var(--soft); }
.ok { color: var(--good); }
.pill { display: inline-block; border-radius: 999px; padding: 0 9px; font-weight: 650; text-decoration: none; font-size: 12.5px; }
.pill.plain { background: var(--soft); color: var(--faint); }
.pill.bad { background: var(--bad-soft); color: var(--bad); } .pill.odd { background: var(--odd-soft); color: var(--odd); }
.pill.good { background: var(--good-soft); color: var(--good); }
.pill.on { background: var(--on); color: var(--card); } .pill.off { box-shadow: inset 0 0 0 1.5px var(--off); }
.pill.unknown { background: var(--odd-soft); color: var(--odd); } .chart .unknown { fill: var(--odd-soft); }
.tag { white-space: nowrap; font-weight: 400; font-size: 11.5px; color: var(--faint); border: 1px solid var(--line); border-radius: 5px; padding: 0 5px; margin-left: 6px; }
.card { background: var(--card); border: 1px solid var(--line); border-left: 4px solid var(--bad); border-radius: 10px;
  padding: 6px 16px; margin: 8px 0; scroll-margin-top: 12px; overflow-wrap: anywhere; }
.card[open] { padding-bottom: 12px; }
.card.odd { border-left-color: var(--odd); } .card.good { border-left-color: var(--good); } .card.plain { border-left-color: var(--off); }
:is(.card, .finding, .file) > summary { display: flex; gap: 2px 10px; align-items: baseline; flex-wrap: wrap; color: inherit; margin: 0; padding: 4px 0; }
:is(.card, .finding, .file) > summary::before { content: '▸'; color: var(--faint); flex: 0 0 10px; }
:is(.card, .finding, .file)[open] > summary::before { content: '▾'; }
:is(.card, .finding, .file) > summary::-webkit-details-marker { display: none; }
summary .id { margin-left: auto; font-size: 12.5px; }
.cause > summary > .pill { min-width: 68px; text-align: center; } .cause h3 code { font-size: inherit; } .cause .place { color: var(--ink); }
.cause > summary > div, .finding > summary > .pill + span { flex: 1 1 280px; min-width: 0; }
.cause > dl { margin: 4px 0 10px 20px; } .cause[open] { padding-bottom: 2px; }
.finding, .more { border-top: 1px solid var(--line); scroll-margin-top: 12px; } .finding > summary { padding: 6px 0; }
.finding > :not(summary) { margin-left: 20px; } .finding > .chart { width: calc(100% - 20px); }
.file { padding: 0 12px; overflow-wrap: anywhere; } .file + .file { border-top: 1px solid var(--line); } .file[open] { padding-bottom: 12px; }
.meter { width: 90px; height: 6px; align-self: center; border-radius: 3px; background: var(--line); }
.meter span { display: block; height: 100%; border-radius: 3px; background: var(--good); }
.caption { color: var(--faint); font-size: 12.5px; margin: 0; }
h4 { font-size: 13px; font-weight: 600; color: var(--faint); margin: 14px 0 4px; }
ul.told { list-style: none; margin-block: 4px 10px; padding: 0; display: flex; flex-wrap: wrap; gap: 4px 22px; }
ul.told .at { font-variant-numeric: tabular-nums; color: var(--faint); }
dl { display: grid; grid-template-columns: fit-content(40%) minmax(0, 1fr); gap: 3px 14px; margin: 8px 0 14px; }
dt { color: var(--faint); } dd { margin: 0; overflow-wrap: anywhere; }
.chart { display: block; width: 100%; margin: 6px 0 2px; overflow: visible; }
.chart text { font: 12px system-ui, 'DejaVu Sans', sans-serif; fill: var(--faint); }
.chart .name { fill: var(--ink); font-weight: 600; }
.chart .run { fill: var(--soft); }
.chart .edge { stroke: var(--faint); stroke-width: 1; stroke-dasharray: 3 3; }
.chart .on { fill: var(--on); } .chart .off { fill: var(--card); stroke: var(--off); stroke-width: 1.5; }
.chart .word { fill: var(--card); font-weight: 600; } .chart .word.dark { fill: var(--ink); }
.chart .true { fill: var(--good); stroke: var(--card); stroke-width: 2; }
.chart .neither { fill: var(--card); stroke: var(--odd); stroke-width: 2.5; }
.chart .untrue { fill: var(--bad); stroke: var(--card); stroke-width: 2; }
.chart .tick { stroke: var(--line); stroke-width: 1; }
.dialogue { border: 1px solid var(--line); border-radius: 8px; overflow-x: auto; }
.dialogue table td { border: 0; padding: 1px 10px; vertical-align: top; }
.dialogue td.at { color: var(--faint); text-align: right; font-variant-numeric: tabular-nums; }
.dialogue .agent { color: var(--agent); } .dialogue .device { color: var(--device); } .dialogue .aside { color: var(--faint); }
.dialogue tr.offends td { background: var(--bad-soft); } .dialogue tr.offends .note { color: var(--bad); font-weight: 650; }
.dialogue tr.evidence td { background: var(--odd-soft); } .dialogue tr.evidence .note { color: var(--odd); font-weight: 650; }
.dialogue mark { background: var(--odd); color: var(--card); border-radius: 3px; padding: 0 3px; }
.dialogue tr.offends mark { background: var(--bad); }
.dialogue .bytes { color: var(--ink); white-space: normal; overflow-wrap: anywhere; }
.dialogue td { white-space: pre-wrap; overflow-wrap: anywhere; } .dialogue td.at, .dialogue td.who { width: 1%; white-space: nowrap; }
pre.excerpt { background: var(--soft); border-radius: 8px; padding: 6px 0; margin: 4px 0; white-space: pre-wrap; }
pre.excerpt span { display: block; padding: 0 10px; color: var(--faint); }
pre.excerpt .decided { color: var(--ink); background: var(--bad-soft); } .cause:not(.bad) .decided { background: var(--odd-soft); }
.source { border: 1px solid var(--line); border-radius: 8px; padding: 4px 0; tab-size: 4; }
.source div { white-space: pre-wrap; overflow-wrap: anywhere; position: relative; min-height: 1.5em; padding-left: 64px; scroll-margin-top: 30vh; }
.source i { position: absolute; left: 0; width: 52px; padding-right: 6px; text-align: right; font-style: normal; color: var(--faint); user-select: none; }
.source .ran i { background: var(--good-soft); } .source .never { background: var(--bad-soft); } .source .half { background: var(--odd-soft); }
.source .changed { box-shadow: inset 4px 0 0 var(--on); } .source .changed i { left: 4px; width: 48px; }
.source em, .source .pill { display: inline-block; margin-left: 14px; font: 600 12px system-ui, 'DejaVu Sans', sans-serif; white-space: nowrap; user-select: none; }
.source .never em { color: var(--bad); } .source .half em { color: var(--odd); } .source div em.change { color: var(--on); }
.source div:target { outline: 2px solid var(--ink); outline-offset: -2px; }
.copied { position: relative; }
.copied pre { background: var(--soft); border-radius: 8px; padding: 9px 76px 9px 13px; white-space: pre-wrap; overflow-wrap: anywhere; margin: 4px 0; }
.copied pre.again::before { content: '$ '; color: var(--faint); }
.copied pre.text { max-height: 480px; overflow: auto; }
button.copy { position: absolute; top: 7px; right: 10px; font: inherit; font-size: 12px; color: var(--ink); background: var(--card);
  border: 1px solid var(--line); border-radius: 6px; padding: 1px 10px; cursor: pointer; }
button.copy:hover { border-color: var(--faint); }
details > summary { cursor: pointer; color: var(--faint); margin: 8px 0; }
footer { margin-top: 44px; color: var(--faint); font-size: 13px; }
@media print { .card { break-inside: avoid; } button.copy { display: none; } .scroll.tall { max-height: none; } }
.plate { overflow-x: auto; background: var(--card); border: 1px solid var(--line); border-radius: 10px; padding: 14px 18px; margin: 8px 0 18px; }
.matrices { display: flex; flex-wrap: wrap; gap: 0 14px; } .matrices .plate { flex: 1 1 440px; min-width: 0; margin-bottom: 6px; }
.matrix { border-collapse: separate; border-spacing: 3px; font-size: 12.5px; font-variant-numeric: tabular-nums; }
.matrix :is(td, th), .matrix thead th { border: 0; padding: 4px 8px; text-align: center; background: none; }
.matrix td { --tone: var(--good); border-radius: 5px; padding-bottom: 9px;
  background: linear-gradient(90deg, var(--tone) var(--fill), var(--line) 0) bottom / 100% 6px no-repeat, var(--good-soft); }
.matrix td.bad { --tone: var(--bad); color: var(--bad); background-color: var(--bad-soft); } .matrix td.empty { background: var(--soft); color: var(--faint); }
.matrices .plate.wide { flex-basis: 100%; }
.cells { display: grid; grid-template-columns: max-content repeat(var(--hosts), minmax(0, 24px)); gap: 1px; font-size: 10px; line-height: 1; }
.cells span { overflow: hidden; white-space: nowrap; text-overflow: ellipsis; color: var(--faint); place-self: center end; max-width: 12em; }
.cells .from { padding-right: 4px; } .cells .to { writing-mode: vertical-rl; rotate: 180deg; max-height: 12em; place-self: end center; padding-top: 4px; }
.cells i { aspect-ratio: 1; border-radius: 2px; background: var(--soft); }
.cells i[role] { background: color-mix(in srgb, var(--good) calc(25% + var(--fill) * 0.75), var(--card)); } .cells i.bad { background: var(--bad); }
.cells i[role]:is(:hover, :focus) { outline: 2px solid; }
.cells i[role]:is(:hover, :focus)::after { content: attr(aria-label); position: fixed; z-index: 9; left: 50%; bottom: 16px; translate: -50%; padding: 8px 14px;
  border: 1px solid; border-radius: 8px; background: var(--card); font-size: 14px; font-style: normal; pointer-events: none; }
.cells:has(i[role]:hover) i:not(:hover)::after { display: none; }
svg.plot { width: 100%; min-width: 900px; height: auto; display: block; }
.rows { display: grid; grid-template-columns: 42% minmax(0, 1fr); gap: 0 12px; align-items: center; font-size: 13px; }
.rows > span { text-align: right; } .rows svg.plot { width: calc(100% - 110px); min-width: 0; height: 26px; overflow: visible; }
.plot .grid { stroke: var(--line); } .plot .tick, .plot .unit { fill: var(--faint); font-size: 12px; }
.plot .value { fill: var(--faint); font-size: 13px; }
.plot .bar, .plot .mark { fill: var(--series); } .plot .span { stroke: var(--series); stroke-width: 2; opacity: .55; }
.plot .line { fill: none; stroke: var(--series); stroke-width: 2; }
.legend { list-style: none; display: flex; flex-wrap: wrap; gap: 4px 18px; padding: 0; margin: 0 0 6px; }
.legend .swatch { display: inline-block; width: 18px; height: 4px; border-radius: 2px; margin-right: 7px; vertical-align: middle; background: var(--series); }
.facts { padding-left: 18px; color: var(--faint); font-size: 13px; }
.s0 { --series: #2f81c7; } .s1 { --series: #d1632a; } .s2 { --series: #2c9460; } .s3 { --series: #9256c4; }
.s4 { --series: #b8860b; } .s5 { --series: #c2416c; } .s6 { --series: #3c9aa8; } .s7 { --series: #7a828c; } .s8 { --series: #7d5a3c; }
.polled .line, .polled .span { stroke-dasharray: 7 4; }
.polled .mark, .polled .bar { fill: var(--card); stroke: var(--series); stroke-width: 2; }
.polled .swatch { background: repeating-linear-gradient(90deg, var(--series) 0 7px, transparent 7px 11px); }
@media (max-width: 1000px) { svg .optional { display: none; } }
@media (max-width: 640px) {
  main { padding: 12px 10px 40px; } .result, .card, .plate { padding-left: 10px; padding-right: 10px; } nav { margin-inline: 11px; }
  .optional, .meter, .dialogue td.at { display: none; }
  .rows { display: block; } .rows svg.plot { margin: 0 0 4px 32px; width: calc(100% - 132px); }
  .checks:not(.stacked) :is(td, th) { padding-inline: 5px; } .checks th.number { white-space: normal; } .stacked thead { display: none; }
  dl { display: block; } dt { margin-top: 6px; }
  .cause > dl, .finding > :not(summary) { margin-left: 0; } .finding > .chart { width: 100%; }
  .cause > summary > div, .finding > summary > .pill + span { order: 1; flex-basis: 100%; }
  .stacked tr { display: flex; flex-wrap: wrap; align-items: baseline; gap: 0 10px; padding: 6px 10px; }
  .stacked tr + tr { border-top: 1px solid var(--line); } .stacked td { padding: 0; border: 0; white-space: normal; overflow-wrap: anywhere; }
  .stacked td.wide { order: 1; width: 100%; } .stacked td + td.number { margin-left: auto; }
  .dialogue tr { display: block; } .dialogue table td:not(.at) { display: block; width: auto; }
  .copied pre { padding: 32px 10px 9px; }
  .source div { padding-left: 48px; } .source i { width: 42px; } .source .changed i { width: 38px; }
}
";
