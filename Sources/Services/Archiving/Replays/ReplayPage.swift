import Router
import StorePorts

/// A page of an archive whose events are put, up to a place.
struct ReplayPage {
    let page: ArchivePage
    var place: ReplayPlace

    /// Goes on where the same page was left.
    init(_ page: ArchivePage, after former: ReplayPlace?) {
        self.page = page
        let beginning = ReplayPlace(beginning: page)
        place = former.flatMap { $0.mark == beginning.mark ? $0 : nil } ?? beginning
    }
}

/// An index in a page that can be read again.
struct ReplayPlace {
    /// Tells pages apart, so that another one is not mistaken for this one.
    fileprivate let mark: [UInt64]
    var index = 0

    fileprivate init(beginning page: ArchivePage) {
        let bytes = page.events.reduce(0) { $0 + $1.envelopeBytes }
        mark = [UInt64(page.events.count), UInt64(bytes), Fingerprint.of((page.cursor?.description ?? "").utf8)]
    }
}
