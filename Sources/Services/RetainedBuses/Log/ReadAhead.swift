import SansIO
import StorePorts

/// Reads the next piece of a log's past while its reader works on the last one, so that the store's threads and the shard overlap.
final class ReadAhead {
    private final class Piece {
        /// Nil while the store reads it.
        var records: [LogRecord]?
        var onRead: (([LogRecord]) -> Void)?
    }

    private static let mostPieces: Int = 4
    /// A reader that takes longer gains little.
    static let lifetime: Duration = .seconds(1)

    private let archive: LogArchive
    private let clock: any ClockPort
    /// By the sequence from which they were read.
    private var pieces: [UInt64: Piece] = [:]

    init(_ archive: LogArchive, clock: any ClockPort) { (self.archive, self.clock) = (archive, clock) }

    /// As ``LogArchive/read(_:bytes:for:completion:)``.
    func read(
        _ range: Range<UInt64>,
        bytes: Int,
        for owner: WorkOwner,
        completion: @escaping StoreCompletion<[LogRecord]>
    ) {
        let finish: StoreCompletion<[LogRecord]> = { [self] result in
            if case .success(let records) = result, let last = records.last, last.sequence + 1 < range.upperBound {
                begin(last.sequence + 1..<range.upperBound, bytes: bytes, for: owner)
            }
            completion(result)
        }
        // An empty piece has failed, or its range has ended earlier than this one.
        let use: ([LogRecord]) -> Void = { [archive] records in
            records.isEmpty
                ? archive.read(range, bytes: bytes, for: owner, completion: finish) : finish(.success(records))
        }
        guard let piece = pieces.removeValue(forKey: range.lowerBound) else { return use([]) }
        guard let records = piece.records else { return piece.onRead = use }
        clock.yield(for: owner, as: "retained log") { use(records) }
    }

    private func begin(_ range: Range<UInt64>, bytes: Int, for owner: WorkOwner) {
        guard pieces.count < Self.mostPieces, pieces[range.lowerBound] == nil else { return }
        let piece: Piece = Piece()
        pieces[range.lowerBound] = piece
        _ = clock.schedule(after: Self.lifetime, for: owner) { [weak self, weak piece] in
            if self?.pieces[range.lowerBound] === piece { self?.pieces[range.lowerBound] = nil }
        }
        archive.read(range, bytes: bytes, for: owner) { result in
            let records: [LogRecord] = if case .success(let found) = result { found } else { [] }
            piece.records = records
            piece.onRead?(records)
        }
    }
}
