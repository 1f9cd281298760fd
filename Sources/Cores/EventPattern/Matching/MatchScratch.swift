/// The working memory of one thread that matches events. It grows as events and rules require and is reused for every
/// event, so that matching soon allocates nothing more.
public struct MatchScratch: ~Copyable {
    /// An open container that is on the way to the path of some rule.
    struct Frame {
        var node: Block
        var isObject: Bool
        /// For an array, the number of containers among its elements so far, as far as it matters.
        var containers: UInt32
    }

    /// The maximum nesting of containers that rules can look into.
    static let maximumDepth = 1_101

    let frames: UnsafeMutablePointer<Frame>
    let powers: UnsafeMutablePointer<Double>
    var fired = FiredSet()
    /// The branches that may match. They are checked at the end of the event.
    var candidates = ScratchBuffer<Block>()
    /// The numbers of the rules that match.
    var matched = ScratchBuffer<UInt32>()
    /// The programs of the wildcards that a long string has triggered.
    var wildcards = ScratchBuffer<Block>()
    /// A string or name without its escapes.
    var decoded = ScratchBuffer<UInt8>()
    /// A string in lower case.
    var folded = ScratchBuffer<UInt8>()
    /// Whether an array with several containers lies on the paths of several fields of one rule.
    var hasSharedArray = false
    /// The number of the current token.
    var token: UInt32 = 0
    /// The steps that are left for the current event. The scan counts here, because that costs less than a ``WorkBudget``.
    var stepsLeft: Int = 0
    /// Whether ``cuts`` are noted.
    var wantsExcerpt = false
    /// The parts of the event that no rule reads, in its order.
    var cuts = ScratchBuffer<EventCut>()

    var isExhausted: Bool { stepsLeft < 0 }

    /// Takes steps, and returns whether there were enough.
    @discardableResult @inline(__always) mutating func spend(_ steps: Int) -> Bool {
        stepsLeft &-= steps
        return stepsLeft >= 0
    }

    /// Creates working memory.
    public init() {
        frames = .allocate(capacity: Self.maximumDepth)
        powers = FastNumber.makePowers()
    }

    deinit {
        frames.deallocate()
        powers.deallocate()
        fired.deallocate()
        candidates.deallocate()
        matched.deallocate()
        wildcards.deallocate()
        decoded.deallocate()
        folded.deallocate()
        cuts.deallocate()
    }

    /// The numbers of the rules that matched the last event, in ascending order.
    public var matches: UnsafeBufferPointer<UInt32> {
        UnsafeBufferPointer(start: matched.base, count: matched.count)
    }
}

/// A growing buffer that keeps its memory when it is emptied.
struct ScratchBuffer<Element: BitwiseCopyable> {
    private(set) var base = UnsafeMutablePointer<Element>.allocate(capacity: 64)
    private var capacity = 64
    var count = 0

    @inline(__always) mutating func append(_ element: Element) {
        if count == capacity { grow(to: count + 1) }
        base[count] = element
        count &+= 1
    }

    mutating func reserve(_ needed: Int) {
        if needed > capacity { grow(to: needed) }
    }

    private mutating func grow(to needed: Int) {
        let larger = max(needed, 2 * capacity)
        let new = UnsafeMutablePointer<Element>.allocate(capacity: larger)
        new.update(from: base, count: count)
        base.deallocate()
        base = new
        capacity = larger
    }

    func deallocate() {
        base.deallocate()
    }
}

/// What happened during an event, by id: the atoms that fired and the number of tokens. Starting a new event takes no time.
struct FiredSet {
    struct Slot {
        var key: UInt64
        /// The event that the other members belong to.
        var event: UInt32
        var count: UInt32
        /// The last token that was counted.
        var token: UInt32
    }

    /// A bit that marks keys which are numbers of rules.
    static let rule: UInt64 = 1 << 63

    private var slots: UnsafeMutablePointer<Slot>
    private var shift: UInt64
    private var used = 0
    private var event: UInt32 = 0

    init() {
        shift = 64 - 8
        slots = Self.allocate(1 << 8)
    }

    private static func allocate(_ count: Int) -> UnsafeMutablePointer<Slot> {
        let slots = UnsafeMutablePointer<Slot>.allocate(capacity: count)
        slots.initialize(repeating: Slot(key: 0, event: 0, count: 0, token: 0), count: count)
        return slots
    }

    private var capacity: Int { 1 << Int(64 - shift) }

    /// Starts a new event.
    mutating func begin() {
        used = 0
        event &+= 1
        if event == 0 {
            slots.initialize(repeating: Slot(key: 0, event: 0, count: 0, token: 0), count: capacity)
            event = 1
        }
    }

    @inline(__always) private func slot(_ key: UInt64) -> UnsafeMutablePointer<Slot> {
        var index = Int(truncatingIfNeeded: (key &* 0x9E37_79B9_7F4A_7C15) &>> shift)
        let mask = capacity &- 1
        while true {
            let slot = slots + index
            if slot.pointee.event != event || slot.pointee.key == key { return slot }
            index = (index &+ 1) & mask
        }
    }

    /// Records a key. Returns whether it is new in this event.
    @inline(__always) mutating func insert(_ key: UInt64) -> Bool {
        let slot = slot(key)
        guard slot.pointee.event != event else { return false }
        add(slot, key, count: 1, token: 0)
        return true
    }

    @inline(__always) private mutating func add(
        _ slot: UnsafeMutablePointer<Slot>,
        _ key: UInt64,
        count: UInt32,
        token: UInt32
    ) {
        slot.pointee = Slot(key: key, event: event, count: count, token: token)
        used &+= 1
        if used &* 2 > capacity { grow() }
    }

    /// Counts a key, at most once for a token.
    @inline(__always) mutating func count(_ key: UInt64, token: UInt32) {
        let slot = slot(key)
        if slot.pointee.event != event {
            add(slot, key, count: 1, token: token)
        } else if slot.pointee.token != token {
            slot.pointee.count &+= 1
            slot.pointee.token = token
        }
    }

    /// Records a key for a token. Returns whether it is new for this token.
    @inline(__always) mutating func isNew(_ key: UInt64, token: UInt32) -> Bool {
        let slot = slot(key)
        if slot.pointee.event != event {
            add(slot, key, count: 1, token: token)
            return true
        }
        guard slot.pointee.token != token else { return false }
        slot.pointee.token = token
        return true
    }

    /// How many times a key was counted or recorded in this event.
    @inline(__always) func count(of key: UInt64) -> UInt32 {
        let slot = slot(key)
        return slot.pointee.event == event ? slot.pointee.count : 0
    }

    private mutating func grow() {
        let old = slots
        let count = capacity
        shift -= 1
        slots = Self.allocate(2 * count)
        for index in 0..<count where old[index].event == event {
            slot(old[index].key).pointee = old[index]
        }
        old.deallocate()
    }

    func deallocate() {
        slots.deallocate()
    }
}
