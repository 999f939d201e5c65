// Finds text that cannot be read in a page. All of it runs synchronously, so the result does not depend on time.
'use strict';

// Glyph boxes are larger than their ink, so boxes that share no more than this many pixels do not overlap.
const TOLERANCE = 2;
const SMALLEST_FONT = 9;

const quoted = node => JSON.stringify(node.data.trim().slice(0, 40));
const intersection = (a, b) => ({
  left: Math.max(a.left, b.left), right: Math.min(a.right, b.right),
  top: Math.max(a.top, b.top), bottom: Math.min(a.bottom, b.bottom),
});
const hasArea = box => box.right - box.left > TOLERANCE && box.bottom - box.top > TOLERANCE;
const sticksOutSideways = (box, of) => box.left < of.left - TOLERANCE || box.right > of.right + TOLERANCE;
const sticksOutVertically = (box, of) => box.top < of.top - TOLERANCE || box.bottom > of.bottom + TOLERANCE;

// Returns a function that gives the font size of an element, the block that holds its text, and the ancestors that clip it.
function surroundings(view) {
  const known = new Map([[null, { clips: [] }]]);
  const of = element => {
    if (!known.has(element)) {
      const style = view.getComputedStyle(element);
      const outer = of(element.parentElement);
      const box = element.getBoundingClientRect();
      const scrolls = ['auto', 'scroll'].includes(style.overflowX);
      // A drawing that does not clip may put labels into the margin around it.
      const isInline = style.display === 'inline' || element instanceof view.SVGElement;
      const clips = style.overflowX !== 'visible' && !element.ownerSVGElement;
      known.set(element, {
        isShown: element.checkVisibility() && outer.isShown !== false && style.display !== 'none',
        font: parseFloat(style.fontSize) * (element.getScreenCTM?.()?.a ?? 1),
        block: isInline ? outer.block : scrolls ? null : box,
        clips: clips ? [{ element, box, scrolls }, ...outer.clips] : outer.clips,
      });
    }
    return known.get(element);
  };
  return of;
}

function* overlaps(lines) {
  lines.sort((a, b) => a.box.top - b.box.top);
  for (const [index, line] of lines.entries()) {
    for (let next = index + 1; next < lines.length && lines[next].box.top < line.box.bottom; next++) {
      if (lines[next].node !== line.node && hasArea(intersection(line.box, lines[next].box))) {
        yield `overlap: ${quoted(line.node)} and ${quoted(lines[next].node)}`;
      }
    }
  }
}

function* faults(view) {
  const page = view.document;
  const root = page.documentElement;
  if (root.scrollWidth > root.clientWidth) yield `sideways: the page is ${root.scrollWidth} px wide`;

  const around = surroundings(view);
  // The lines of text in each area that scrolls. What shows of them also belongs to the area outside.
  const areas = new Map();
  const add = (area, line) => areas.get(area)?.push(line) ?? areas.set(area, [line]);
  const range = page.createRange();
  const walker = page.createTreeWalker(page.body, NodeFilter.SHOW_TEXT);
  for (let node; (node = walker.nextNode());) {
    const start = node.data.search(/\S/);
    if (start < 0 || node.parentElement.tagName === 'title') continue;
    const { isShown, font, block, clips } = around(node.parentElement);
    if (!isShown) continue;
    range.setStart(node, start);
    range.setEnd(node, node.data.trimEnd().length);
    const boxes = [...range.getClientRects()].filter(box => box.width > 0);
    const runsDown = boxes.length > 2 && boxes.every(box => box.width < 2 * font);
    if (boxes.length === 0 || runsDown || block?.width < 1) yield `zero-width: ${quoted(node)}`;
    else if (font < SMALLEST_FONT) yield `tiny: ${quoted(node)}`;

    // Spaces at the end of a line may hang out of their block.
    const mayHang = /\s/.test(node.data.trim()) && boxes.length > 1;
    for (let box of boxes) {
      let isCut = box.left < 0 || (block && !mayHang && sticksOutSideways(box, block));
      for (const clip of clips) {
        if (clip.scrolls) {
          add(clip.element, { node, box });
          isCut ||= box.left < clip.box.left - TOLERANCE;
        } else {
          isCut ||= sticksOutSideways(box, clip.box) || sticksOutVertically(box, clip.box);
        }
        box = intersection(box, clip.box);
        if (!hasArea(box)) break;
      }
      if (hasArea(box)) add(root, { node, box });
      if (isCut) yield `cut: ${quoted(node)}`;
    }
  }
  if (!areas.has(root)) yield 'empty: the page has no text';
  for (const lines of areas.values()) yield* overlaps(lines);
}

// Opens each page in a frame of each width with all folded parts open, and writes the faults into the document as JSON.
function inspect(pages, widths) {
  const results = {};
  for (const [name, html] of Object.entries(pages)) {
    const frame = document.body.appendChild(document.createElement('iframe'));
    frame.contentDocument.write(html);
    frame.contentDocument.close();
    for (const folded of frame.contentDocument.querySelectorAll('details')) folded.open = true;
    results[name] = widths.flatMap(width => {
      frame.style.cssText = `width: ${width}px; height: 900px; border: 0`;
      frame.getBoundingClientRect();
      return [...new Set(faults(frame.contentWindow))].map(fault => `${fault} at ${width} px`);
    });
    frame.remove();
  }
  // These escapes keep the JSON the same when the browser prints it as HTML.
  const escape = sign => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`;
  document.body.textContent = JSON.stringify(results).replace(/[<>&\u00a0]/g, escape);
}
