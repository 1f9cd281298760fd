// Takes the place of the theme's search worker, which browsers refuse to start from file://. That one also needs seconds to build its
// index on each page, and treats every word of a question as a prefix, even "a" and "to". This one ranks sections by BM25.
(() => {
  const [SETUP, READY, QUERY, RESULT] = [0, 1, 2, 3];
  const WORD = /&[#\w]+;|\w+/g;
  const STOP_WORDS = new Set("a an and are can did do does for from how i in is it my of on or the to what when why with".split(" "));
  const HEADING_WEIGHT = 3;
  const PAGE_TITLE_WEIGHT = 1;
  const PREFIX_WEIGHT = 0.3;

  const stem = word => word.toLowerCase().replace(/(?<=...)(ies|ied)$/, "y").replace(/(?<=..[^su])s$/, "").replace(/(?<=...)(ing|ed|e)$/, "");
  const words = html => (html.match(WORD) ?? []).filter(word => word[0] !== "&" && !STOP_WORDS.has(word.toLowerCase()));

  function makeIndex(docs) {
    const stems = new Map();
    const stemsOf = html => words(html).map(word => stems.get(word) ?? stems.set(word, stem(word)).get(word));
    const pages = new Map(docs.map(doc => [doc.location, doc]));
    const sections = docs.map(doc => {
      const page = pages.get(doc.location.split("#")[0]);
      const [title, text] = [doc.title, doc.text].map(html => html.replace(/<\/?code>/g, "").replace(/<[^>]*>/g, " "));
      const counts = new Map();
      const body = stemsOf(text);
      for (const term of body) counts.set(term, (counts.get(term) ?? 0) + 1);
      return { ...doc, title, text, page, counts, length: body.length, heading: stemsOf(title), pageTitle: stemsOf(page.title) };
    });
    const meanLength = sections.reduce((sum, section) => sum + section.length, 0) / sections.length;
    return { sections, meanLength, vocabulary: [...new Set(stems.values())] };
  }

  function weight(section, term, meanLength) {
    const count = section.counts.get(term) ?? 0;
    const inText = (2.2 * count) / (count + 1.2 * (0.5 + (0.5 * section.length) / meanLength));
    const share = title => (title.includes(term) ? 1 / Math.sqrt(title.length) : 0);
    return inText + HEADING_WEIGHT * share(section.heading) + PAGE_TITLE_WEIGHT * share(section.pageTitle);
  }

  function highlight(html, terms) {
    return html.replace(WORD, word => (terms.has(stem(word)) ? `<mark>${word}</mark>` : word));
  }

  function excerpt(text, terms) {
    const parts = text.trim().split(/\s+/);
    const start = Math.max(0, parts.findIndex(part => words(part).some(word => terms.has(stem(word)))) - 12);
    return `<p>${start ? "… " : ""}${highlight(parts.slice(start, start + 40).join(" "), terms)}${start + 40 < parts.length ? " …" : ""}</p>`;
  }

  // The best pages, each as a list of its best sections, in the form that the theme shows.
  function search({ sections, meanLength, vocabulary }, query) {
    const asked = words(query);
    const hits = sections.map(section => ({ section, sum: 0, terms: {} }));
    const marked = new Set();
    for (const word of asked) {
      // A word may be incomplete.
      const forms = word.length < 3 ? [] : vocabulary.filter(term => term.startsWith(word.toLowerCase())).slice(0, 30);
      const weights = sections.map(section =>
        Math.max(weight(section, stem(word), meanLength), ...forms.map(form => PREFIX_WEIGHT * weight(section, form, meanLength))));
      const rarity = Math.log(1 + sections.length / (1 + weights.filter(Boolean).length));
      hits.forEach((hit, number) => {
        hit.sum += rarity * weights[number];
        hit.terms[word] = weights[number] > 0;
      });
      for (const term of [stem(word), ...forms]) marked.add(term);
    }
    for (const hit of hits) {
      const found = Object.values(hit.terms);
      hit.score = hit.sum && hit.sum * (hit.section.boost ?? 1) * (found.filter(Boolean).length / found.length);
    }
    const pages = new Map();
    for (const hit of hits.filter(hit => hit.score).sort((a, b) => b.score - a.score)) {
      pages.set(hit.section.page, [...(pages.get(hit.section.page) ?? []), hit]);
    }
    return [...pages].slice(0, 30).map(([page, found]) => {
      const items = found.slice(0, 5).map(({ section, score, terms }) => (
        { location: section.location, title: highlight(section.title, marked), text: excerpt(section.text, marked), score, terms }));
      const hasPage = items.some(item => item.location === page.location);
      return hasPage ? items : [...items, { location: page.location, title: page.title, text: "", score: 0, terms: {} }];
    });
  }

  window.Worker = class extends EventTarget {
    postMessage({ type, data }) {
      if (type === SETUP) this.index = makeIndex(data.docs);
      const reply = type === QUERY ? { type: RESULT, data: { items: search(this.index, data) } } : { type: READY };
      setTimeout(() => this.dispatchEvent(new MessageEvent("message", { data: reply })));
    }
  };
})();
