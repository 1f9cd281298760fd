import HeapModule

/// A part of a duplicate window that takes memory, and that can forget some of its ids.
protocol WindowOwner: AnyObject {
    /// The memory in bytes, rounded up; 0 if it contains nothing.
    var bytes: Int { get }
    /// The younger of two owners has the higher number.
    var number: UInt64 { get }

    /// Forgets the oldest ids until the wanted number of bytes is free or nothing is left.
    func forget(bytes wanted: Int, _ eviction: inout WindowEviction)
}

/// Makes room in a duplicate window.
///
/// The largest owners are reduced to one common size. An owner below that size loses nothing, however many names the
/// others use. The work consists of examining all owners a few times, and of sorting those that are reduced.
struct WindowEviction {
    /// The number of ids that were forgotten.
    private(set) var forgotten = 0
    /// The number of owners that were examined.
    private(set) var looks = 0
    /// Cells without any ids left.
    private(set) var emptied: [WindowCell] = []

    /// Frees the wanted number of bytes, or everything that the owners have. Among owners of equal size, the older ones
    /// are reduced first.
    ///
    /// - Returns: the freed bytes, and the owners that were reduced.
    @discardableResult
    mutating func free<Owner: WindowOwner>(_ wanted: Int, of owners: [Owner]) -> (bytes: Int, cut: [Owner]) {
        looks += owners.count
        let height = owners.count == 1 ? 0 : Self.height(of: owners.map(\.bytes), without: wanted)
        // This is a heap, because only a few of very many owners are needed.
        var largest = Heap(
            owners.enumerated().filter { $0.element.bytes > height }.map {
                OwnerPlace(bytes: $0.element.bytes, number: $0.element.number, index: $0.offset)
            }
        )
        var freed = 0
        var cut: [Owner] = []
        while freed < wanted, let place = largest.popMin() {
            let owner = owners[place.index]
            owner.forget(bytes: min(wanted - freed, place.bytes - height), &self)
            freed += place.bytes - owner.bytes
            cut.append(owner)
        }
        return (freed, cut)
    }

    mutating func note(forgotten count: Int) { forgotten += count }

    mutating func note(emptied cell: WindowCell) { emptied.append(cell) }

    /// The size to which the largest owners are reduced to free `wanted` bytes: the greatest size with enough bytes
    /// above it.
    private static func height(of sizes: [Int], without wanted: Int) -> Int {
        var low = 0
        var high = sizes.max() ?? 0
        while low < high {
            let middle = low + (high - low + 1) / 2
            let above = sizes.reduce(0) { $0 + max(0, $1 - middle) }
            if above >= wanted { low = middle } else { high = middle - 1 }
        }
        return low
    }
}

/// The order of eviction: the largest owner first, and the oldest one of equal owners.
private struct OwnerPlace: Comparable {
    var bytes: Int
    var number: UInt64
    var index: Int

    static func < (left: OwnerPlace, right: OwnerPlace) -> Bool {
        left.bytes == right.bytes ? left.number < right.number : left.bytes > right.bytes
    }
}

/// The ids from the cells of one authority.
final class WindowAuthority: WindowOwner {
    let number: UInt64
    var bytes = 0
    private(set) var cells: [WindowCell] = []

    init(number: UInt64) {
        self.number = number
    }

    func add(_ cell: WindowCell) { cells.append(cell) }

    /// Removes cells without ids.
    func removeEmptyCells() { cells.removeAll { $0.shares.isEmpty } }

    func forget(bytes wanted: Int, _ eviction: inout WindowEviction) {
        eviction.free(wanted, of: cells)
        if !eviction.emptied.isEmpty { removeEmptyCells() }
    }
}

/// The ids from one sending cell, by bus.
final class WindowCell: WindowOwner {
    /// `authority/cell`.
    let name: String
    let number: UInt64
    let authority: WindowAuthority
    private(set) var bytes = 0
    private(set) var shares: [String: WindowShare] = [:]

    init(name: String, number: UInt64, authority: WindowAuthority) {
        self.name = name
        self.number = number
        self.authority = authority
        authority.add(self)
    }

    func add(_ share: WindowShare) { shares[share.bus] = share }

    /// Records that the memory of a share has changed.
    func changed(by difference: Int) {
        bytes += difference
        authority.bytes += difference
    }

    /// Starts a new generation; returns the number of ids that are forgotten.
    func rotate() -> Int {
        var forgotten = 0
        for share in shares.values {
            let before = share.bytes
            forgotten += share.rotate()
            changed(by: share.bytes - before)
        }
        removeEmptyShares()
        return forgotten
    }

    func forget(bytes wanted: Int, _ eviction: inout WindowEviction) {
        let accounts = Dictionary(grouping: shares.values, by: \.account).values.map(WindowAccount.init)
        let (freed, cut) = eviction.free(wanted, of: accounts)
        changed(by: -freed)
        for account in cut {
            for share in account.shares where share.isEmpty { shares[share.bus] = nil }
        }
        if shares.isEmpty { eviction.note(emptied: self) }
    }

    private func removeEmptyShares() {
        guard shares.values.contains(where: \.isEmpty) else { return }
        shares = shares.filter { !$0.value.isEmpty }
    }
}

/// The ids from one sending cell on the buses of one account. They are grouped only while room is made, because an
/// account can create any number of buses.
private final class WindowAccount: WindowOwner {
    let shares: [WindowShare]
    let number: UInt64
    private(set) var bytes: Int

    init(_ shares: [WindowShare]) {
        self.shares = shares
        number = shares.reduce(.max) { min($0, $1.number) }
        bytes = shares.reduce(0) { $0 + $1.bytes }
    }

    func forget(bytes wanted: Int, _ eviction: inout WindowEviction) {
        bytes -= eviction.free(wanted, of: shares).bytes
    }
}
