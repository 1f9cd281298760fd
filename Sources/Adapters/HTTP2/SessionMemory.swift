import CNghttp2
import Glibc

/// The allocator for nghttp2 in one session. nghttp2 allocates and frees about six small blocks for each message.
///
/// Freed blocks are kept in lists by size and used again, because a burst of streams frees more blocks than the general
/// allocator keeps ready. ``trim()`` frees the kept blocks of a session that has become idle.
///
/// Invariants: the word before a block is the number of its list and never changes. A block is in its list exactly while
/// nghttp2 does not use it; then its first word points to the next block. This object belongs to its session's event loop.
/// Every object that holds one of nghttp2's buffers also holds this one, so that it outlives them all.
final class SessionMemory {
    private let blocks: UnsafeMutablePointer<SpareBlocks>

    init() {
        blocks = .allocate(capacity: 1)
        blocks.initialize(to: SpareBlocks())
    }

    deinit {
        trim()
        // If nghttp2 has not freed all blocks, the lists must stay valid for them.
        guard blocks.pointee.blocksInUse == 0 else { return }
        blocks.pointee.heads.deallocate()
        blocks.deinitialize(count: 1)
        blocks.deallocate()
    }

    /// The functions for nghttp2; valid as long as this object exists.
    var functions: nghttp2_mem {
        nghttp2_mem(
            mem_user_data: UnsafeMutableRawPointer(blocks),
            malloc: allocate,
            free: deallocate,
            calloc: allocateZeroed,
            realloc: reallocate
        )
    }

    /// Bytes of the blocks that are kept.
    var spareBytes: Int { blocks.pointee.spareBytes }

    /// The number of blocks that nghttp2 uses.
    var blocksInUse: Int { blocks.pointee.blocksInUse }

    /// Frees the blocks that are kept.
    func trim() {
        guard blocks.pointee.spareBytes > 0 else { return }
        for list in 0...SpareBlocks.lastList {
            while let block = blocks.pointee.take(from: list) { free(block - SpareBlocks.headerBytes) }
        }
    }
}

/// Free blocks by size: list `n` has those of `32 n` bytes.
private struct SpareBlocks {
    /// Bytes before each block: as many as keep the alignment of the general allocator.
    static let headerBytes = 16
    static let lastList = 32
    /// The number of a block that is too large to be kept.
    static let noList = lastList + 1
    /// The most that is kept: enough for 256 concurrent streams.
    static let maximumSpareBytes = 256 << 10

    var heads: UnsafeMutablePointer<UnsafeMutableRawPointer?>
    var spareBytes = 0
    var blocksInUse = 0

    init() {
        heads = .allocate(capacity: Self.lastList + 1)
        heads.initialize(repeating: nil, count: Self.lastList + 1)
    }

    static func list(for size: Int) -> Int { size <= lastList << 5 ? (max(1, size) &+ 31) &>> 5 : noList }

    static func list(of block: UnsafeMutableRawPointer) -> Int { (block - headerBytes).load(as: Int.self) }

    mutating func take(from list: Int) -> UnsafeMutableRawPointer? {
        guard let block = heads[list] else { return nil }
        heads[list] = block.load(as: UnsafeMutableRawPointer?.self)
        spareBytes &-= list &<< 5
        return block
    }

    /// Keeps a freed block.
    ///
    /// - Returns: false when enough blocks are kept already.
    mutating func keep(_ block: UnsafeMutableRawPointer, in list: Int) -> Bool {
        guard list <= Self.lastList, spareBytes &+ list &<< 5 <= Self.maximumSpareBytes else { return false }
        block.storeBytes(of: heads[list], as: UnsafeMutableRawPointer?.self)
        heads[list] = block
        spareBytes &+= list &<< 5
        return true
    }
}

// nghttp2 calls these functions with the lists as user data. HTTP2Callbacks.swift explains why they stand outside any type.

private func allocate(_ size: Int, _ userData: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
    guard let blocks = userData?.assumingMemoryBound(to: SpareBlocks.self) else { return nil }
    let list = SpareBlocks.list(for: size)
    blocks.pointee.blocksInUse &+= 1
    if list <= SpareBlocks.lastList, let block = blocks.pointee.take(from: list) { return block }
    let room = (list <= SpareBlocks.lastList ? list << 5 : size).addingReportingOverflow(SpareBlocks.headerBytes)
    guard !room.overflow, let start = malloc(room.partialValue) else {
        blocks.pointee.blocksInUse &-= 1
        return nil
    }
    start.storeBytes(of: list, as: Int.self)
    return start + SpareBlocks.headerBytes
}

private func deallocate(_ block: UnsafeMutableRawPointer?, _ userData: UnsafeMutableRawPointer?) {
    guard let block, let blocks = userData?.assumingMemoryBound(to: SpareBlocks.self) else { return }
    blocks.pointee.blocksInUse &-= 1
    if !blocks.pointee.keep(block, in: SpareBlocks.list(of: block)) { free(block - SpareBlocks.headerBytes) }
}

private func allocateZeroed(
    _ count: Int,
    _ size: Int,
    _ userData: UnsafeMutableRawPointer?
) -> UnsafeMutableRawPointer? {
    let total = count.multipliedReportingOverflow(by: size)
    guard !total.overflow, let block = allocate(total.partialValue, userData) else { return nil }
    memset(block, 0, total.partialValue)
    return block
}

private func reallocate(
    _ block: UnsafeMutableRawPointer?,
    _ size: Int,
    _ userData: UnsafeMutableRawPointer?
) -> UnsafeMutableRawPointer? {
    guard let block else { return allocate(size, userData) }
    let former = SpareBlocks.list(of: block)
    let list = SpareBlocks.list(for: size)
    if former > SpareBlocks.lastList, list > SpareBlocks.lastList {
        let room = size.addingReportingOverflow(SpareBlocks.headerBytes)
        guard !room.overflow else { return nil }
        guard let start = realloc(block - SpareBlocks.headerBytes, room.partialValue) else { return nil }
        return start + SpareBlocks.headerBytes
    }
    if former == list { return block }
    guard let other = allocate(size, userData) else { return nil }
    // A former block without a list is larger than the new one.
    memcpy(other, block, former <= SpareBlocks.lastList ? min(former << 5, size) : size)
    deallocate(block, userData)
    return other
}
