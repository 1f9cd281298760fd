import StorePorts

/// Records how far an append-only file was durable. Without it, a corrupt or missing end looks like a write that a crash interrupted.
///
/// Watermarks follow the record of ``RocksFloor`` in the file `changes`, where earlier versions ignore them. Raising one needs no
/// fsync, because an older value is still true. Any thread may use it.
final class Watermark: Sendable {
    /// The watermarks of a store, by their offset in the file. Each has its own page.
    enum Kind: Int {
        case journal = 4096
        case manifest = 8192
    }

    private let file: SequenceFile
    private let path: String
    private let state: Monitor<(turn: UInt64, numbers: [UInt64])>

    init(_ kind: Kind, in path: String) throws(StoreError) {
        self.path = path
        file = try SequenceFile(path: path, offset: kind.rawValue, files: .system, isExpected: false)
        state = Monitor((file.foundTurn, file.foundDetails))
    }

    /// Reads a watermark without changing the file; empty if there is none.
    static func numbers(_ kind: Kind, in path: String) -> [UInt64] {
        SequenceFile.read(path, offset: kind.rawValue)?.details ?? []
    }

    var numbers: [UInt64] { state.withLock { $0.numbers } }

    /// Changes the value. If the write fails, the file keeps the former one.
    func raise(_ edit: (inout [UInt64]) -> Void) { _ = write(edit) }

    /// Changes the value in both slots and waits for the disk, for a change after which former values are no longer true.
    func replace(_ edit: (inout [UInt64]) -> Void) throws(StoreError) {
        var code = write(edit)
        if code == 0 { code = write { _ in } }
        if code == 0 { code = file.synchronise() }
        guard code == 0 else { throw fileError(code, "cannot write \(path)") }
    }

    private func write(_ edit: (inout [UInt64]) -> Void) -> Int32 {
        state.withLock { state in
            edit(&state.numbers)
            state.turn += 1
            return file.write(0, turn: state.turn, details: state.numbers)
        }
    }
}
