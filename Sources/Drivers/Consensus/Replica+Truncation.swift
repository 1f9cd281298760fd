/// Which entries the log keeps although the store has them on disk.
extension Replica {
    private static let leastKeptBytes: Int = 64 << 20
    /// How long a member that reads the log may be silent without losing its place.
    private static let readerPatience: Duration = .seconds(60)

    /// Notes that the files of the member's store contain everything up to `index` on disk, so that the log before it can go.
    public func persisted(upTo index: UInt64) {
        guard engine != nil, index > log.base.index, index <= commitIndex, let base = base(at: index),
            let place = changes.lastIndex(where: { $0.index <= index })
        else { return }
        let first: UInt64 = firstKept(upTo: index)
        defer { callOthers() }
        do throws(LogError) { try log.save(base, keepingFrom: first) } catch { return fail(error) }
        changes.removeFirst(place)
        // The others may have committed entries whose fsync here has not been reported yet. libraft then still needs their terms.
        step(.base(base, trailing: index + 1 - min(first, storedIndex + 1)))
    }

    /// Deletes the files before the base that are no longer kept, for example because the disk has filled up.
    package func truncateLog() {
        guard engine != nil else { return }
        let first: UInt64 = firstKept(upTo: log.base.index)
        guard log.hasFile(endingBefore: first) else { return }
        defer { callOthers() }
        do throws(LogError) { try log.save(log.base, keepingFrom: first) } catch { fail(error) }
    }

    /// The most bytes that the log may take. As much room stays free, so that the log does not fill a disk.
    private var mostBytes: Int { max(Self.leastKeptBytes, roomBytes) }

    /// Whether the disk has room for all entries. If not, the log must become shorter, also while another member gets a checkpoint.
    public var hasRoomForLog: Bool { log.byteCount <= mostBytes }

    private func firstKept(upTo index: UInt64) -> UInt64 {
        let recent: UInt64 = log.firstIndex(keeping: min(settings.keptBytes, mostBytes), upTo: index)
        let usual: UInt64 = max(min(firstWanted, index), recent)
        let needed: UInt64 = min(firstNeeded(before: usual), firstRetained)
        let affordable: UInt64 = log.firstIndex(keeping: mostBytes, upTo: index)
        let first: UInt64 = max(log.firstIndex, min(usual, max(needed, affordable), index + 1))
        precondition(first <= index + 1, "the store needs the entries after its base")
        return first
    }

    /// The first entry for members that get a checkpoint, or that have got one and still read what follows it.
    private func firstNeeded(before usual: UInt64) -> UInt64 {
        guard let kept = keptAfter else { return .max }
        guard !isGivingCheckpoint else { return kept }
        let readers = members.filter { member in silence(of: member.id).map { $0 < Self.readerPatience } ?? false }
        let slowest = readers.compactMap { lastIndex(of: $0.id) }.filter { $0 >= kept }.min() ?? .max
        let isFarBehind: Bool = slowest < usual || slowest != .max && log.byteCount(after: slowest) > settings.keptBytes
        keptAfter = isFarBehind ? slowest : nil
        return slowest
    }

    /// Keeps entries after `index`, as far as the disk has room, while another member gets a checkpoint that ends there; nil when
    /// that is over. Then they stay until the member has read them.
    public func keep(after index: UInt64?) {
        isGivingCheckpoint = index != nil
        if let index { keptAfter = min(keptAfter ?? .max, index) }
    }
}
