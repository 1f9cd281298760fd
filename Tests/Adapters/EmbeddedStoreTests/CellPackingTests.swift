import StorePorts
import Testing

@testable import EmbeddedStore

/// Changes that are compressed on their way through the log of a cell.
@Suite("CellPackingTests")
struct CellPackingTests {
    private let log = RecordedLog()

    /// Sends a message, and returns the size of the entry in the log.
    private func send(_ number: UInt64, _ content: [UInt8], to test: StoreUnderTest) throws -> Int {
        let key = MessageKey(major: number, minor: 0)
        let message = QueueMessage(key: key, sentAt: .at(1), visibleAt: .at(1), content: content)
        try test.send(QueueSend(queue: 1, messages: [message], durable: true))
        return log.entries.last?.count ?? 0
    }

    /// An earlier version would stop at such a change, and noise would only cost time.
    @Test func changesArePackedIfAllMembersReadThemAndIfItHelps() throws {
        let test = try StoreUnderTest(changes: log.makeQueue())
        let text = [UInt8](repeating: 7, count: 20_000)
        log.mark(at: .at(1), format: ChangePacker.format - 1)
        #expect(try send(1, text, to: test) > 20_000)
        log.mark(at: .at(2), format: ChangePacker.format)
        #expect(try send(2, text, to: test) < 2000)
        _ = try test.append([.sample(1, targets: [1], byteCount: 9000)])
        #expect(log.entries.last.map { $0.count < 2000 } == true)
        #expect(try send(3, noise(3, 20_000), to: test) > 20_000)
        test.close()
        let standby = try StandbyUnderTest(log)
        try standby.follow()
        standby.store.close()
        let contents = try [test.directory, standby.directory].map { try StoreContents(copying: $0) }
        #expect(contents[0] == contents[1])
        #expect(contents[0].messages.map(\.count) == [3, 0])
    }

    @Test func aDamagedChangeIsRefused() throws {
        let packed = ChangePacker().pack([UInt8](repeating: 1, count: 5000))
        #expect(packed.count < 100)
        for damaged in [packed.dropLast(), packed.dropLast(8), packed[..<6], packed[..<4]] {
            let standby = try StandbyUnderTest(log)
            #expect(try errorCode { try standby.store.apply(Array(damaged)) } == .corrupt)
        }
    }
}
