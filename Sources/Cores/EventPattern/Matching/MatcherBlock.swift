import Synchronization

/// A reference-counted block of raw memory. Compiled rules consist of such blocks.
///
/// Matching reads blocks through plain pointers, without reference counting, because the ``RuleMatcher`` stays alive
/// meanwhile and keeps its blocks alive. Changes copy each shared block before they write to it. This relies on these
/// invariants:
/// - A block holds one reference to every block that it points to. The storage of a ``RuleMatcher`` holds one to each of
///   its roots.
/// - A block is changed only if there is a single reference to it, and to every block on the way to it, starting with the
///   storage of a matcher that is itself uniquely referenced. All other blocks are immutable.
/// - Every type of block begins with ``BlockHead`` and is trivial, so that its bytes can be copied.
typealias Block = UnsafeMutableRawPointer

/// The beginning of every block.
struct BlockHead {
    /// The number of references to this block, an `Atomic<UInt32>`.
    var references: UInt32 = 1
    var type: BlockType
    /// The kind of the key, for entries and programs.
    var kind: AtomKind = .edge
    /// The meaning depends on the type of the block.
    var flags: UInt16 = 0

    init(_ type: BlockType, kind: AtomKind = .edge) {
        self.type = type
        self.kind = kind
    }
}

/// The types of block.
enum BlockType: UInt8 {
    case path
    case map
    case entry
    case chunk
    case lengths
    case grams
    case program
    case branch
    case recipe
}

/// Reference counting and copying of blocks.
enum Blocks {
    static func allocate(_ bytes: Int) -> Block {
        Block.allocate(byteCount: (bytes + 7) & ~7, alignment: 8)
    }

    private static func counter(_ block: Block) -> UnsafeMutablePointer<Atomic<UInt32>> {
        block.assumingMemoryBound(to: Atomic<UInt32>.self)
    }

    static func head(_ block: Block) -> UnsafeMutablePointer<BlockHead> {
        block.assumingMemoryBound(to: BlockHead.self)
    }

    static func retain(_ block: Block) {
        counter(block).pointee.wrappingAdd(1, ordering: .relaxed)
    }

    static func isUnique(_ block: Block) -> Bool {
        counter(block).pointee.load(ordering: .acquiring) == 1
    }

    /// Releases a reference, and frees all blocks without references. Uses a list instead of recursion, because paths can
    /// have thousands of parts.
    static func release(_ block: Block) {
        guard counter(block).pointee.wrappingSubtract(1, ordering: .acquiringAndReleasing).oldValue == 1 else { return }
        var dead = [block]
        while let next = dead.popLast() {
            visitReferences(of: next) { reference in
                let count = counter(reference).pointee.wrappingSubtract(1, ordering: .acquiringAndReleasing)
                if count.oldValue == 1 { dead.append(reference) }
            }
            if head(next).pointee.type == .recipe { RecipeBlock.at(next).pointee.pattern?.release() }
            next.deallocate()
        }
    }

    /// Returns a copy of a shared block, which has its own references. The caller's reference moves from the original to
    /// the copy.
    static func unshared(_ block: Block) -> Block {
        if isUnique(block) { return block }
        let size = size(of: block)
        let copy = allocate(size)
        copy.copyMemory(from: block, byteCount: size)
        head(copy).pointee.references = 1
        visitReferences(of: copy, retain)
        release(block)
        return copy
    }

    private static func size(of block: Block) -> Int {
        switch head(block).pointee.type {
        case .path: MemoryLayout<PathNode>.size
        case .map: MapNode.size(MapNode.at(block).pointee.count)
        case .entry: MapEntry.size(Int(MapEntry.at(block).pointee.length))
        case .chunk: ItemChunk.size
        case .lengths: LengthTable.size(Int(LengthTable.at(block).pointee.count))
        case .grams: GramFilter.size
        case .program: Program.size(Int(Program.at(block).pointee.length))
        case .branch: BranchBlock.size(Int(BranchBlock.at(block).pointee.words))
        case .recipe: RecipeBlock.size(Int(RecipeBlock.at(block).pointee.length))
        }
    }

    private static func visitReferences(of block: Block, _ body: (Block) -> Void) {
        switch head(block).pointee.type {
        case .path:
            let node = PathNode.at(block)
            if let children = node.pointee.children { body(children) }
            if let values = node.pointee.values { body(values) }
            if let table = node.pointee.lengths.0 { body(table) }
            if let table = node.pointee.lengths.1 { body(table) }
            if let table = node.pointee.lengths.2 { body(table) }
            if let table = node.pointee.lengths.3 { body(table) }
            if let grams = node.pointee.grams { body(grams) }
            node.pointee.ranges.visitReferences(body)
            node.pointee.scans.visitReferences(body)
        case .map:
            let slots = MapNode.slots(block)
            for index in 0..<MapNode.at(block).pointee.count {
                if let reference = Block(bitPattern: slots[index] & ~1) { body(reference) }
            }
        case .entry:
            if let child = MapEntry.at(block).pointee.child { body(child) }
            MapEntry.at(block).pointee.items.visitReferences(body)
        case .chunk:
            let chunk = ItemChunk.at(block)
            if let next = chunk.pointee.next { body(next) }
            for index in 0..<Int(chunk.pointee.count) { ItemChunk.items(block)[index].visitReference(body) }
        case .lengths, .grams, .program, .branch, .recipe:
            break
        }
    }
}

/// A fixed value and the program that checks tokens against it. For comparisons that no table can look up.
struct Program {
    var head: BlockHead
    var length: UInt32

    static func at(_ block: Block) -> UnsafeMutablePointer<Program> { block.assumingMemoryBound(to: Program.self) }
    static func size(_ length: Int) -> Int { 16 + length }
    /// The bytes of the atom's key.
    static func bytes(_ block: Block) -> UnsafeMutablePointer<UInt8> {
        (block + 16).assumingMemoryBound(to: UInt8.self)
    }

    static func make(_ key: AtomKey) -> Block {
        let block = Blocks.allocate(size(key.bytes.count))
        block.initializeMemory(
            as: Program.self,
            to: Program(head: BlockHead(.program, kind: key.kind), length: UInt32(key.bytes.count))
        )
        for (index, byte) in key.bytes.enumerated() { bytes(block)[index] = byte }
        return block
    }
}

/// A branch of a rule. Each of its conditions needs one of the condition's atoms.
///
/// For each condition, the tail contains three parts. The first word is the id of the path, shifted left by one, plus 1 if
/// absence satisfies the condition. The second word has the number of atoms in its low half and the number of exclusions in
/// its high half. The ids of the atoms and exclusions follow.
struct BranchBlock {
    var head: BlockHead
    var rule: UInt32
    var conditions: UInt32
    var words: UInt32

    /// The rule can become a candidate more than once in an event.
    static let isRepeatable: UInt16 = 1
    /// Several of its fields are at or below one node, so array memberships may decide.
    static let sharesNodes: UInt16 = 2
    /// The only condition is that one of its atoms fires. This is already true when the branch becomes a candidate.
    static let isDecided: UInt16 = 4

    static func at(_ block: Block) -> UnsafeMutablePointer<BranchBlock> {
        block.assumingMemoryBound(to: BranchBlock.self)
    }
    static func size(_ words: Int) -> Int { 24 + 8 * words }
    static func words(_ block: Block) -> UnsafeMutablePointer<UInt64> {
        (block + 24).assumingMemoryBound(to: UInt64.self)
    }
}

/// The data that removing a rule needs.
struct RecipeBlock {
    var head: BlockHead
    var length: UInt32
    /// The pattern itself, for rules that may need the search for array memberships.
    var pattern: Unmanaged<PatternBox>?

    static func at(_ block: Block) -> UnsafeMutablePointer<RecipeBlock> {
        block.assumingMemoryBound(to: RecipeBlock.self)
    }
    static func size(_ length: Int) -> Int { 24 + length }
    static func bytes(_ block: Block) -> UnsafeMutablePointer<UInt8> {
        (block + 24).assumingMemoryBound(to: UInt8.self)
    }
}

/// A reference to a pattern.
final class PatternBox: Sendable {
    let pattern: Pattern

    init(_ pattern: Pattern) {
        self.pattern = pattern
    }
}
