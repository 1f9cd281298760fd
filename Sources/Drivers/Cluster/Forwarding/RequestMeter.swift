import SansIO

/// The size of an item that waits for a request.
struct ItemSize {
    /// A body that other waiting items have too.
    struct Sharing {
        /// Equal for the items of one queue that have the same body.
        let body: Int
        /// What the item adds to a request that has its body already.
        let bytes: Int
    }

    /// What the item adds to any other request.
    let bytes: Int
    var sharing: Sharing?
}

/// Decides what fits into one request.
struct RequestMeter {
    /// The most entries that the receivers of every release accept in a frame.
    static let maximumItems: Int = 256
    /// Three quarters of the largest frame, because the sizes of items are approximate.
    static let maximumExpandedBytes: Int = 3 << 20

    let mostBytes: Int
    private let limits: BatchLimits
    private let sharesBodies: Bool
    private var bodies: Set<Int> = []
    private var items: Int = 0
    /// The items that have brought their own body.
    private var originals: Int = 0
    private var bytes: Int = 0
    private var expandedBytes: Int = 0
    /// A first item that fills the request by itself still leaves room for its copies.
    private var mostBytesWithCopies: Int = 0

    /// The request has at most `most` bytes unless its first item is larger.
    init(_ limits: BatchLimits, upTo most: Int, sharesBodies: Bool) {
        self.limits = limits
        self.sharesBodies = sharesBodies
        mostBytes = min(most, limits.maximumBytes)
    }

    var hasCopies: Bool { items > originals }

    /// What an item adds if the request has its body already; nil if it does not.
    func bytesAsCopy(_ size: ItemSize) -> Int? {
        guard let sharing = size.sharing, bodies.contains(sharing.body) else { return nil }
        return sharing.bytes
    }

    func admits(_ size: ItemSize, asCopyOf copyBytes: Int?) -> Bool {
        guard items > 0 else { return true }
        guard let copyBytes else {
            return originals < limits.maximumItems && bytes + size.bytes <= mostBytes
                && (!hasCopies || admitsExpanded(size))
        }
        return bytes + copyBytes <= mostBytesWithCopies && admitsExpanded(size)
    }

    mutating func add(_ size: ItemSize, asCopyOf copyBytes: Int?) {
        if items == 0 { mostBytesWithCopies = max(mostBytes, size.bytes + mostBytes / 2) }
        items += 1
        bytes += copyBytes ?? size.bytes
        expandedBytes += size.bytes
        guard copyBytes == nil else { return }
        originals += 1
        if sharesBodies, let sharing = size.sharing { bodies.insert(sharing.body) }
    }

    private func admitsExpanded(_ size: ItemSize) -> Bool {
        items < Self.maximumItems && expandedBytes + size.bytes <= Self.maximumExpandedBytes
    }
}

extension BatchLimits {
    /// What full requests without shared bodies would have in flight. A receiver has room for several times as much.
    var maximumExpandedInFlight: Int { max(RequestMeter.maximumExpandedBytes, maximumInFlight * maximumBytes) }
}
