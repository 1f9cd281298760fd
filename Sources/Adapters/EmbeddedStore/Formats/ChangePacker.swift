import CZstd
import StorePorts

/// Makes changes smaller on their way through the log of a cell: each of their bytes is encrypted and sent for every other member, and
/// written by all of them. This takes longer than to compress a change once and to expand it on each standby.
///
/// A packed change begins like every ``StoreChange``, but with a version of its own. Then come the size of the change in 32 bits and
/// the change, compressed.
///
/// Sendable: everything that changes is guarded by a monitor, which is not held while a change is compressed.
final class ChangePacker: Sendable {
    private struct Shared {
        /// Memory of zstd for each thread that has used it at the same time as others.
        var contexts: [OpaquePointer] = []
        /// How many changes are left as they are, because the latest one hardly got smaller.
        var pause = 0
    }

    /// Members that read this format of changes read packed ones.
    static let format: UInt8 = 4
    private static let version: UInt8 = 0x80 | ChangeKind.version
    private static let headBytes = StoreChange.prefixBytes + 4
    /// Smaller changes cost little in any case.
    private static let leastBytes = 4 << 10
    private static let longestPause = 16
    /// A quick one, which looks for repetitions in a part of the places only.
    private static let level: Int32 = -5

    private let shared = Monitor(Shared())

    deinit {
        for context in shared.withLock({ $0.contexts }) { ZSTD_freeCCtx(context) }
    }

    /// The change as it goes into the log: packed, or as it is if that saves too little.
    func pack(_ change: [UInt8]) -> [UInt8] {
        guard change.count >= Self.leastBytes, let context = takeContext() else { return change }
        let packed = Self.pack(change, context)
        shared.withLock { state in
            state.contexts.append(context)
            if packed == nil { state.pause = Self.longestPause }
        }
        return packed ?? change
    }

    private func takeContext() -> OpaquePointer? {
        shared.withLock { state -> OpaquePointer? in
            guard state.pause == 0 else {
                state.pause -= 1
                return nil
            }
            return state.contexts.popLast() ?? ZSTD_createCCtx()
        }
    }

    private static func pack(_ change: [UInt8], _ context: OpaquePointer) -> [UInt8]? {
        let bound = headBytes + ZSTD_compressBound(change.count)
        return withUnsafeTemporaryAllocation(byteCount: bound, alignment: 16) { buffer -> [UInt8]? in
            guard let start = buffer.baseAddress else { return nil }
            let body = start + headBytes
            let count = change.withUnsafeBytes { source in
                ZSTD_compressCCtx(context, body, bound - headBytes, source.baseAddress, source.count, level)
            }
            guard ZSTD_isError(count) == 0, count < change.count / 8 * 7 else { return nil }
            var writer = RawWriter(start)
            writer.put(version)
            writer.put(change[1])
            writer.put(UInt32(change.count))
            // The log keeps the array in memory, so the array has no spare room.
            return [UInt8](buffer[..<(headBytes + count)])
        }
    }

    /// The change that an entry of the log contains, whether or not it is packed.
    ///
    /// - Throws: `corrupt` when a packed change is damaged.
    static func expand(_ entry: [UInt8]) throws(StoreError) -> [UInt8] {
        guard entry.first == version else { return entry }
        let change = entry.withUnsafeBytes { bytes -> [UInt8] in
            var reader = RawReader(bytes)
            guard reader.take(count: StoreChange.prefixBytes) != nil, let size = reader.take(UInt32.self),
                Int(size) <= StoreChange.largestBytes, let packed = reader.take(count: reader.remaining)
            else { return [] }
            return [UInt8](unsafeUninitializedCapacity: Int(size)) { buffer, count in
                let found = ZSTD_decompress(buffer.baseAddress, Int(size), packed.baseAddress, packed.count)
                count = found == Int(size) ? found : 0
            }
        }
        guard !change.isEmpty else { throw StoreError(.corrupt, "a packed change in the cell's log is corrupt") }
        return change
    }
}
