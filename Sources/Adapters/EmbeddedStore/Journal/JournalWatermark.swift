import StorePorts

/// Keeps the ``JournalExtent`` of an open store up to date. Any thread may use it.
struct JournalWatermark: Sendable {
    private let watermark: Watermark

    /// Records the extent with which a store starts, in the file `changes` at `path`.
    init(_ extent: JournalExtent, in path: String) throws(StoreError) {
        watermark = try Watermark(.journal, in: path)
        if watermark.numbers != extent.numbers { try watermark.replace { $0 = extent.numbers } }
    }

    var extent: JournalExtent { JournalExtent(watermark.numbers) ?? .empty }

    /// Call it when frames are durable. A standby that replays the log does not lower the watermark.
    func advance(segment: UInt64, end: Int) {
        watermark.raise { numbers in
            if (segment, UInt64(end)) > (numbers[1], numbers[2]) { (numbers[1], numbers[2]) = (segment, UInt64(end)) }
        }
    }

    /// Call it before the files of earlier segments are removed or reused.
    func release(before segment: UInt64) throws(StoreError) {
        guard segment > extent.firstSegment else { return }
        try watermark.replace { $0[0] = segment }
    }
}

extension JournalScan {
    /// Compares the scanned journal with the extent that the data directory records.
    ///
    /// - Returns: the corruption in that extent, and the extent that must be intact from now on.
    func compare(withRecordIn directory: String) throws(StoreError) -> (findings: [Corruption], extent: JournalExtent) {
        var scanned = JournalExtent(
            firstSegment: live.first?.number ?? nextSegment,
            lastSegment: nextSegment - 1,
            end: lastEnd
        )
        let recorded = try JournalExtent.recorded(in: directory)
        if reports.isEmpty, recorded.map(scanned.contains) ?? true { return ([], scanned) }
        let journal = directory + "/journal"
        // Segments with holes stay until their deliveries end. They are not reported as new corruption again.
        if let last = try scanned.verify(in: journal).last { scanned.firstSegment = last.segment + 1 }
        return (try recorded?.verify(in: journal).map(\.finding) ?? [], scanned)
    }

    /// Describes the events that the corruption has cost.
    func losses(_ findings: [Corruption]) -> [String] {
        guard !findings.isEmpty else { return [] }
        let places = reports.filter { !$0.hasSuffix(Self.harmless) }
        // The scan sees neither a missing segment nor a corrupt end, which only the watermark shows.
        let unseen = findings.count > reports.count ? findings.map { "\($0.file): \($0.detail)" } : []
        return (places + unseen).map { "the undelivered events, if any, in \($0)" }
    }
}
