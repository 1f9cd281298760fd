/// The memory of one compiled expression or one evaluation, and the counts that its limits apply to.
///
/// Values are plain pointers into the heap or into the input, and everything is freed at once. So nothing counts references,
/// a closure that refers to itself does not leak, and freeing a deep value does not recurse.
struct Heap {
    private struct State {
        var next: UnsafeMutableRawPointer
        var room: Int
        /// The newest block. Each block begins with a pointer to the one before it.
        var newest: UnsafeMutableRawPointer?
        var reserved: Int = 0
        var steps: Int = 0
        var depth: Int = 0
        let limits: ExpressionLimits
    }

    private static let firstBlockBytes: Int = 8_192
    private let state: UnsafeMutablePointer<State>

    init(limits: ExpressionLimits) {
        let block: UnsafeMutableRawPointer = .allocate(byteCount: Self.firstBlockBytes, alignment: 8)
        let used: Int = MemoryLayout<State>.stride
        state = block.bindMemory(to: State.self, capacity: 1)
        state.initialize(to: State(next: block + used, room: Self.firstBlockBytes - used, limits: limits))
    }

    /// Frees everything. No value of this heap may be used afterwards.
    func release() {
        var block: UnsafeMutableRawPointer? = state.pointee.newest
        while let current = block {
            block = current.load(as: UnsafeMutableRawPointer?.self)
            current.deallocate()
        }
        state.deallocate()
    }

    var steps: Int { min(state.pointee.steps, state.pointee.limits.steps) }
    var stepsLeft: Int { state.pointee.limits.steps - state.pointee.steps }

    @inline(__always)
    func charge(_ steps: Int = 1) throws {
        state.pointee.steps += steps
        if state.pointee.steps > state.pointee.limits.steps { throw outOfSteps() }
    }

    /// Charges for bytes that are copied, compared or searched many at a time.
    @inline(__always)
    func charge(bytes: Int) throws { try charge(1 + bytes >> 6) }

    /// Charges for bytes that are looked at one by one.
    @inline(__always)
    func charge(characters: Int) throws { try charge(1 + characters >> 3) }

    /// Begins one level of a recursion, which ``leave()`` ends. An error ends the evaluation, so it needs no `leave`.
    @inline(__always)
    func enter() throws {
        state.pointee.depth += 1
        if state.pointee.depth > ExpressionLimits.depth { throw tooDeep() }
        try charge()
    }

    @inline(__always)
    func leave() { state.pointee.depth -= 1 }

    @inline(__always)
    func allocate<Element: BitwiseCopyable>(_ count: Int) throws -> UnsafeMutablePointer<Element> {
        let bytes: Int = (count * MemoryLayout<Element>.stride + 7) & ~7
        if bytes > state.pointee.room { try addBlock(for: bytes) }
        let start: UnsafeMutableRawPointer = state.pointee.next
        state.pointee.next += bytes
        state.pointee.room -= bytes
        return start.bindMemory(to: Element.self, capacity: count)
    }

    @inline(__always)
    func store<Element: BitwiseCopyable>(_ element: Element) throws -> UnsafeMutablePointer<Element> {
        let place: UnsafeMutablePointer<Element> = try allocate(1)
        place.initialize(to: element)
        return place
    }

    @inline(never)
    private func addBlock(for bytes: Int) throws {
        let size: Int = max(bytes, min(max(state.pointee.reserved, 16_384), 1 << 20))
        guard size <= state.pointee.limits.memoryBytes - state.pointee.reserved, size < 1 << 31 else {
            let limit: Int = state.pointee.limits.memoryBytes
            throw ExpressionError("U1002", "The expression needs more than \(limit) bytes of memory", kind: .budget)
        }
        try charge(size >> 7)
        let block: UnsafeMutableRawPointer = .allocate(byteCount: size + 8, alignment: 8)
        block.storeBytes(of: state.pointee.newest, as: UnsafeMutableRawPointer?.self)
        state.pointee.newest = block
        state.pointee.next = block + 8
        state.pointee.room = size
        state.pointee.reserved += size
    }

    @inline(never)
    private func outOfSteps() -> any Error {
        ExpressionError("U1001", "The expression needs more than \(state.pointee.limits.steps) steps", kind: .budget)
    }

    @inline(never)
    private func tooDeep() -> any Error {
        ExpressionError("U1001", "Calls or values are nested more than \(ExpressionLimits.depth) levels deep")
    }
}

/// A growing array in a ``Heap``. Copies share their elements, so only one of them may grow.
struct Run<Element: BitwiseCopyable>: RandomAccessCollection, BitwiseCopyable {
    private(set) var base: UnsafeMutablePointer<Element>?
    private var used: Int32 = 0
    private var capacity: Int32 = 0

    init() {}

    init(capacity: Int, in heap: Heap) throws { try reserve(capacity, in: heap) }

    init(_ elements: Element..., in heap: Heap) throws {
        try reserve(elements.count, in: heap)
        for element in elements { try append(element, in: heap) }
    }

    var startIndex: Int { 0 }
    var endIndex: Int { Int(used) }
    var count: Int { Int(used) }
    var isEmpty: Bool { used == 0 }

    subscript(index: Int) -> Element {
        @inline(__always) get { place(of: index).pointee }
        @inline(__always) nonmutating set { place(of: index).pointee = newValue }
    }

    @inline(__always)
    func place(of index: Int) -> UnsafeMutablePointer<Element> {
        precondition(index >= 0 && index < count, "the index is outside of the run")
        return base.unsafelyUnwrapped + index
    }

    @inline(__always)
    mutating func append(_ element: Element, in heap: Heap) throws {
        if used == capacity { try reserve(Swift.max(2, count * 2), in: heap) }
        (base.unsafelyUnwrapped + count).initialize(to: element)
        used += 1
    }

    @inline(__always)
    mutating func append(from start: UnsafePointer<Element>, count added: Int, in heap: Heap) throws {
        guard added > 0 else { return }
        if count + added > Int(capacity) { try reserve(Swift.max(count + added, count * 2), in: heap) }
        (base.unsafelyUnwrapped + count).initialize(from: start, count: added)
        used += Int32(added)
    }

    mutating func append(all other: Run, in heap: Heap) throws {
        if let start = other.base { try append(from: start, count: other.count, in: heap) }
    }

    mutating func truncate(to count: Int) {
        precondition(count >= 0 && count <= self.count, "a run cannot grow by truncating")
        used = Int32(count)
    }

    mutating func reserve(_ wanted: Int, in heap: Heap) throws {
        guard wanted > Int(capacity) else { return }
        let larger: UnsafeMutablePointer<Element> = try heap.allocate(wanted)
        if let base { larger.initialize(from: base, count: count) }
        base = larger
        capacity = Int32(wanted)
    }
}
