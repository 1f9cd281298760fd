import Glibc
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import EmbeddedStore

/// Whatever happens to one file of a store, each acknowledged item is delivered or reported as lost. `STORE_TEST_SEED` replays a run.
@Suite("CorruptionPropertyTests", .serialized)
struct CorruptionPropertyTests {
    enum Position: CaseIterable { case start, middle, end }

    enum Fault {
        case flip(Position)
        case truncate(Position)
        case remove

        static let all = Position.allCases.flatMap { [flip($0), truncate($0)] } + [remove]

        func apply(to path: String, _ generator: inout SeededGenerator) throws {
            let bytes = try TestFile.read(path)
            // Zeros follow the frames of a journal segment.
            let used = (bytes.lastIndex { $0 != 0 } ?? 0) + 1
            let shift = Int.random(in: 0..<min(100, max(1, used / 3)), using: &generator)
            let offsets: [Position: Int] = [.start: shift, .middle: used / 2 + shift, .end: used - 1 - shift]
            switch self {
            case .flip(let position):
                try TestFile.flip(path, at: offsets[position, default: 0], bit: .random(in: 0..<8, using: &generator))
            case .truncate(let position): try TestFile.write(path, Array(bytes.prefix(offsets[position, default: 0])))
            case .remove: unlink(path)
            }
        }
    }

    private static let kinds =
        RowFamily.allCases.map(\.name) + [".log", "MANIFEST", "CURRENT", "OPTIONS", "IDENTITY"]
        + ["1.segment", "2.segment", "3.segment", "sequence", "changes", "format"]

    private func files(_ kind: String, in directory: TestDirectory) -> [String] {
        if let family = RowFamily(name: kind) { return directory.tables(of: family) }
        return ["", "/rocksdb", "/journal"].flatMap { folder in
            TestDirectory.entries(directory.path + folder).filter { $0.name.contains(kind) }
                .map { "\(directory.path)\(folder)/\($0.name)" }
        }
    }

    @Test(arguments: kinds)
    func eachItemIsDeliveredOrReported(kind: String) throws {
        let seed = getenv("STORE_TEST_SEED").flatMap { UInt64(String(cString: $0)) } ?? 1
        var generator = SeededGenerator(seed: kind.utf8.reduce(seed) { $0 &* 31 &+ UInt64($1) })
        let store = try CorruptibleStore()
        // By default each kind of file gets two faults, and the kinds together cover all faults.
        let first = try #require(Self.kinds.firstIndex(of: kind))
        let sample = [first, first + 3].map { Fault.all[$0 % Fault.all.count] }
        for fault in TestScale.isLong ? Fault.all : sample {
            let directory = try store.directory.copy()
            let path = try #require(files(kind, in: directory).randomElement(using: &generator))
            try fault.apply(to: path, &generator)
            let comment = Comment(rawValue: "\(fault) of \(path), seed \(seed)")
            #expect(throws: Never.self, comment) {
                try expectNoSilentLoss(store, directory.copy(), comment)
                // A node is usually started before anybody repairs it. That must destroy nothing.
                (try? StoreUnderTest(directory: directory))?.close()
                guard (try? StoreDescription(of: directory.path))?.isFromLaterVersion != true else {
                    // A flipped digit of the format cannot be told from a later version, whose store must stay untouched.
                    return #expect(try errorCode { _ = try directory.repair() } == .failed && kind == "format")
                }
                try expectAccountedRepair(store, directory, kind, comment)
            }
        }
    }

    private func expectNoSilentLoss(_ store: CorruptibleStore, _ directory: TestDirectory, _ comment: Comment) throws {
        var opened: StoreUnderTest?
        let code = try errorCode { opened = try StoreUnderTest(directory: directory) }
        guard let test = opened else {
            let namesLaterFormat = (try? StoreDescription(of: directory.path))?.format ?? 0 > StoreFormat.current
            return #expect(code == (namesLaterFormat ? .failed : .corrupt), comment)
        }
        let integrity = try #require(test.embedded?.integrity)
        let events = try test.recover().records.map(\.sequence)
        #expect(store.events == Set(events) || !integrity.status.findings.isEmpty, comment)
        for (place, expected) in store.items {
            let code = try errorCode {
                let found = Set(try test.consume(place))
                #expect(found == expected, comment)
            }
            #expect(code == nil || (code == .corrupt && integrity.isCorrupt), comment)
        }
    }

    private func expectAccountedRepair(
        _ store: CorruptibleStore,
        _ directory: TestDirectory,
        _ kind: String,
        _ comment: Comment
    ) throws {
        let report = try directory.repair()
        let test = try StoreUnderTest(directory: directory) { $0.scrubBytesPerSecond = 1 << 32 }
        #expect(try test.scrub().findings == [], comment)
        let hasUncounted = !report.uncountedLosses.isEmpty
        #expect(!hasUncounted || kind == ".log" || kind == "configuration" || kind.hasSuffix(".segment"), comment)
        let events = Set(try test.recover().records.map(\.sequence))
        #expect(events == store.events || (hasUncounted && kind.hasSuffix(".segment")), comment)
        #expect(test.store.nextSequence() > store.events.max() ?? 0, comment)
        for (place, expected) in store.items {
            let found = try test.consume(place)
            let missing = UInt64(expected.subtracting(found).count)
            let reported = report.losses.first { $0.place == place }?.lost ?? 0
            let isUncountable = hasUncounted && (kind == ".log" || (kind == "configuration" && place == .configuration))
            #expect(missing == reported || isUncountable, "\(place): \(comment): \(report.lines)")
            #expect(expected.isSuperset(of: found) || report.mayRedeliver, comment)
            guard case .queue(let queue) = place else { continue }
            #expect(try test.counts(queue, now: 100) == QueueCounts(visible: 0, inFlight: 0, delayed: 0), comment)
            #expect(Dictionary(grouping: found) { $0 % 3 }.values.allSatisfy { $0 == $0.sorted() }, comment)
            try test.send(CorruptibleStore.send(queue, [1000]))
            #expect(try test.consume(place) == [1000], comment)
        }
        #expect(try test.consume(.queue(CorruptibleStore.purged)) == [], comment)
    }
}
